#!/usr/bin/env python3
"""Rebalance storm: one of two workers keeps restarting, and each restart reassigns all partitions.

usage: rebalance_storm.py BOOTSTRAP [cured]      cured: the worker stays up
"""
import sys
import time

from confluent_kafka import Consumer

from kafka_topic import create_topic

bootstrap, is_fixed = sys.argv[1], "cured" in sys.argv[2:]
create_topic(bootstrap, "jobs", partitions=4)


def start(worker):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "workers", "client.id": worker, "session.timeout.ms": 6000,
                         "heartbeat.interval.ms": 300})
    consumer.subscribe(["jobs"])
    return consumer


steady, restarted = start("steady"), start("restarted")
while True:
    end = time.monotonic() + 2
    while is_fixed or time.monotonic() < end:
        steady.poll(0.05)
        restarted.poll(0.05)
    restarted.close()
    restarted = start("restarted")
