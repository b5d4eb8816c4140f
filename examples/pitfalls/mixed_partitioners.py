#!/usr/bin/env python3
"""Mixed partitioners: two services write the accounts' events, one with kafka-python and one with librdkafka. Their hashes
differ, so the events of an account lie in two partitions and lose their order.

usage: mixed_partitioners.py BOOTSTRAP [cured]      cured: librdkafka uses Java's hash, as kafka-python does
"""
import sys
import time

from confluent_kafka import Producer
from kafka import KafkaProducer

from kafka_topic import create_topic

bootstrap, is_cured = sys.argv[1], "cured" in sys.argv[2:]
create_topic(bootstrap, "accounts", partitions=6)
deposits = KafkaProducer(bootstrap_servers=bootstrap)
withdrawals = Producer({"bootstrap.servers": bootstrap, "partitioner": "murmur2_random" if is_cured else "consistent_random"})
while True:
    for account in range(50):
        deposits.send("accounts", key=b"account-%d" % account, value=b"+10")
        withdrawals.produce("accounts", key=b"account-%d" % account, value=b"-10")
    withdrawals.poll(0)
    time.sleep(0.5)
