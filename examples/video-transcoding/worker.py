#!/usr/bin/env python3
"""Transcodes the videos that the topic `uploads` names, one after the other. Start as many workers as you like.

usage: worker.py KAFKA [OPTION...]      the options are for ffmpeg's input

uploads/NAME in the store becomes ready/NAME, or failed/NAME with the reason.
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
        return "was ready"  # a worker died after it had stored the result, before it had committed
    with tempfile.TemporaryDirectory() as folder:
        try:
            store.download_file("videos", f"uploads/{name}", f"{folder}/upload")
        except ClientError as error:
            if error.response["Error"]["Code"] == "404":
                return "was deleted"
            raise
        # setpriv has ffmpeg killed when this process dies.
        ended = subprocess.run(["setpriv", "--pdeathsig", "KILL", "ffmpeg", "-v", "error", *options, "-i", f"{folder}/upload",
                                "-vf", "scale=-2:240", f"{folder}/ready.mp4"], stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
        if ended.returncode:
            store.put_object(Bucket="videos", Key=f"failed/{name}", Body=ended.stderr)
            return "failed"
        store.upload_file(f"{folder}/ready.mp4", "videos", f"ready/{name}")
        return "is ready"


def main():
    kafka, *options = sys.argv[1:]
    store = boto3.client("s3")
    thread = concurrent.futures.ThreadPoolExecutor(1)
    job = None
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())  # finishes its video first

    def assigned(consumer, partitions):
        consumer.incremental_assign(partitions)
        if job:
            consumer.pause(partitions)

    consumer = Consumer({
        "bootstrap.servers": kafka, "group.id": "transcoders", "auto.offset.reset": "earliest",
        "enable.auto.offset.store": False,  # only the offsets of finished videos are committed
        "partition.assignment.strategy": "cooperative-sticky",  # when a worker joins or dies, the others go on
        "session.timeout.ms": 6000,  # then the videos of a dead worker go to others
        "heartbeat.interval.ms": 1000,  # by heartbeats, the others learn that they get them
        "max.poll.interval.ms": 6000,  # however long a video takes: the loop below polls all the time
    })
    consumer.subscribe(["uploads"], on_assign=assigned)
    while not stopping.is_set():
        message = consumer.poll(0.5)
        if message is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        name = message.value().decode()
        print(name, "begins", flush=True)
        job = thread.submit(transcode, store, name, options)
        consumer.pause(consumer.assignment())
        while not job.done():
            consumer.poll(0.1)  # returns nothing, but tells the group that this worker is alive
        print(name, job.result(), flush=True)
        job = None
        consumer.resume(consumer.assignment())
        if TopicPartition(message.topic(), message.partition()) in consumer.assignment():  # else another worker has it now
            consumer.store_offsets(message)
    consumer.close()


if __name__ == "__main__":
    main()
