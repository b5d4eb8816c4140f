#!/usr/bin/env python3
"""Oversized records: photos are embedded in the records. The size limits were raised to fit them, which costs memory
on every broker and client.

usage: oversized_records.py BOOTSTRAP [cured]      cured: the records hold references to the photos
"""
import itertools
import os
import sys
import time

from confluent_kafka import Producer

from kafka_topic import create_topic

bootstrap, is_fixed = sys.argv[1], "cured" in sys.argv[2:]
create_topic(bootstrap, "photos", partitions=2, max_message_bytes=5_000_000)
producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "message.max.bytes": 5_000_000})
photo = os.urandom(2_000_000)
for number in itertools.count():
    producer.produce("photos", key=f"holiday-{number}.jpg", value=f"s3://photos/holiday-{number}.jpg" if is_fixed else photo)
    producer.poll(0)
    time.sleep(0.5)
