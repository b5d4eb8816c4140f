#!/usr/bin/env python3
"""Rebalance storm: one of two workers is restarted again and again, and each time all partitions are dealt out anew.

usage: rebalance_storm.py BOOTSTRAP [cured]      cured: the worker stays
"""
import sys
import time

from confluent_kafka import Consumer

from kafka_topic import create_topic

bootstrap, is_cured = sys.argv[1], "cured" in sys.argv[2:]
create_topic(bootstrap, "jobs", partitions=4)


def start(worker):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "workers", "client.id": worker, "session.timeout.ms": 6000,
                         "heartbeat.interval.ms": 300})
    consumer.subscribe(["jobs"])
    return consumer


steady, restarted = start("steady"), start("restarted")
while True:
    end = time.monotonic() + 2
    while is_cured or time.monotonic() < end:
        steady.poll(0.05)
        restarted.poll(0.05)
    restarted.close()
    restarted = start("restarted")
