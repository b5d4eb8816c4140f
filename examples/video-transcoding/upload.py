#!/usr/bin/env python3
"""Stores videos and enqueues transcoding jobs, as a website would on upload. Does not wait for the result.

usage: upload.py KAFKA FILE...

The store is an S3 bucket named `videos`. Its endpoint and credentials come from the environment
(AWS_ENDPOINT_URL, ...).
"""
import pathlib
import sys
import uuid

import boto3
from confluent_kafka import KafkaException, Producer


def raise_on_error(error, _):
    if error:
        raise KafkaException(error)


def main():
    kafka, *files = sys.argv[1:]
    store = boto3.client("s3")
    producer = Producer({"bootstrap.servers": kafka})
    for file in map(pathlib.Path, files):
        name = f"{uuid.uuid4().hex[:8]}-{file.name}"  # two users may upload a holiday.mp4
        store.upload_file(file, "videos", f"uploads/{name}")
        producer.produce("uploads", name, on_delivery=raise_on_error)  # after the upload, or a worker could miss it
        producer.flush()
        print(name)


if __name__ == "__main__":
    main()
