#!/usr/bin/env python3
"""Transcodes the videos named in the topic `uploads`, one at a time. Start any number of workers.

usage: worker.py KAFKA [OPTION...]      OPTIONs are ffmpeg input options

Reads uploads/NAME from the store, and writes either ready/NAME or, with the error message, failed/NAME.
"""
import concurrent.futures
import signal
import subprocess
import sys
import tempfile
import threading

import boto3
from botocore.exceptions import ClientError
from confluent_kafka import Consumer, KafkaException, TopicPartition


def transcode(store, name, options):
    if store.list_objects_v2(Bucket="videos", Prefix=f"ready/{name}").get("Contents"):
        return "was ready"  # a worker died after storing the result but before committing
    with tempfile.TemporaryDirectory() as directory:
        try:
            store.download_file("videos", f"uploads/{name}", f"{directory}/upload")
        except ClientError as error:
            if error.response["Error"]["Code"] == "404":
                return "was deleted"
            raise
        # setpriv ensures that ffmpeg is killed when this process dies.
        process = subprocess.run(["setpriv", "--pdeathsig", "KILL", "ffmpeg", "-v", "error", *options, "-i", f"{directory}/upload",
                                  "-vf", "scale=-2:240", f"{directory}/ready.mp4"], stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
        if process.returncode:
            store.put_object(Bucket="videos", Key=f"failed/{name}", Body=process.stderr)
            return "failed"
        store.upload_file(f"{directory}/ready.mp4", "videos", f"ready/{name}")
        return "is ready"


def main():
    kafka, *options = sys.argv[1:]
    store = boto3.client("s3")
    executor = concurrent.futures.ThreadPoolExecutor(1)
    job = None
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())  # finish the current video first

    def on_assign(consumer, partitions):
        consumer.incremental_assign(partitions)
        if job:
            consumer.pause(partitions)

    consumer = Consumer({
        "bootstrap.servers": kafka, "group.id": "transcoders", "auto.offset.reset": "earliest",
        "enable.auto.offset.store": False,  # only the offsets of finished videos are committed
        "partition.assignment.strategy": "cooperative-sticky",  # other workers keep going during a rebalance
        "session.timeout.ms": 6000,  # a dead worker's partitions are reassigned after this long
        "heartbeat.interval.ms": 1000,  # members learn of a rebalance through heartbeats
        "max.poll.interval.ms": 6000,  # independent of video length, because the loop below keeps polling
    })
    consumer.subscribe(["uploads"], on_assign=on_assign)
    while not stopping.is_set():
        message = consumer.poll(0.5)
        if message is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        name = message.value().decode()
        print(name, "started", flush=True)
        job = executor.submit(transcode, store, name, options)
        consumer.pause(consumer.assignment())
        while not job.done():
            consumer.poll(0.1)  # returns nothing, but keeps this worker in the group
        print(name, job.result(), flush=True)
        job = None
        consumer.resume(consumer.assignment())
        if TopicPartition(message.topic(), message.partition()) in consumer.assignment():  # unless it was reassigned
            consumer.store_offsets(message)
    consumer.close()


if __name__ == "__main__":
    main()
