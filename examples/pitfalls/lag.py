#!/usr/bin/env python3
"""Lag: the reporting consumer is slower than the shop's producer, until retention deletes unconsumed sales. The
records are backdated by 50 minutes, so that you do not have to wait for this.

usage: lag.py BOOTSTRAP [cured]      cured: consumes at full speed
"""
import sys
import time

from confluent_kafka import Consumer, Producer

from kafka_topic import create_topic

bootstrap, is_fixed = sys.argv[1], "cured" in sys.argv[2:]
HOUR_MS = 3_600_000
create_topic(bootstrap, "sales", partitions=1, retention_ms=HOUR_MS)
producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
if not is_fixed:
    fifty_minutes_ago = int(time.time() * 1000) - HOUR_MS * 5 // 6
    for number in range(5000):
        producer.produce("sales", value=f"sale {number}", timestamp=fifty_minutes_ago + number)
    producer.flush()

consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "reports", "auto.offset.reset": "earliest", "session.timeout.ms": 6000,
                     "heartbeat.interval.ms": 300, "auto.commit.interval.ms": 500})
consumer.subscribe(["sales"])
while True:
    sale = consumer.poll(1)
    if sale is not None and not is_fixed:
        time.sleep(0.5)
