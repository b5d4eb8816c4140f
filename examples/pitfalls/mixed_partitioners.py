#!/usr/bin/env python3
"""Mixed partitioners: two services produce account events, one with kafka-python and one with librdkafka. They hash
keys differently, so an account's events land in two partitions and lose their ordering.

usage: mixed_partitioners.py BOOTSTRAP [cured]      cured: librdkafka uses murmur2, like Java and kafka-python
"""
import sys
import time

from confluent_kafka import Producer
from kafka import KafkaProducer

from kafka_topic import create_topic

bootstrap, is_fixed = sys.argv[1], "cured" in sys.argv[2:]
create_topic(bootstrap, "accounts", partitions=6)
deposits = KafkaProducer(bootstrap_servers=bootstrap)
withdrawals = Producer({"bootstrap.servers": bootstrap, "partitioner": "murmur2_random" if is_fixed else "consistent_random"})
while True:
    for account in range(50):
        deposits.send("accounts", key=b"account-%d" % account, value=b"+10")
        withdrawals.produce("accounts", key=b"account-%d" % account, value=b"-10")
    withdrawals.poll(0)
    time.sleep(0.5)
