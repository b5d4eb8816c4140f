#!/usr/bin/env python3
"""Stores videos and asks for their transcoding, as a website does when a user uploads one. It does not wait for the result.

usage: upload.py KAFKA FILE...

The store is an S3 bucket called `videos`, at the address and with the keys of the environment (AWS_ENDPOINT_URL, ...).
"""
import pathlib
import sys
import uuid

import boto3
from confluent_kafka import KafkaException, Producer


def note_failure(error, _):
    if error:
        raise KafkaException(error)


def main():
    kafka, *files = sys.argv[1:]
    store = boto3.client("s3")
    producer = Producer({"bootstrap.servers": kafka})
    for file in map(pathlib.Path, files):
        name = f"{uuid.uuid4().hex[:8]}-{file.name}"  # two users may upload a holiday.mp4
        store.upload_file(file, "videos", f"uploads/{name}")
        producer.produce("uploads", name, on_delivery=note_failure)  # after the video is there: a worker may be quick
        producer.flush()
        print(name)


if __name__ == "__main__":
    main()
