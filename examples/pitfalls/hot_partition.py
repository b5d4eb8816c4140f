#!/usr/bin/env python3
"""Hot partition: one customer generates most of the clicks, and that customer's key maps them all to one partition.

usage: hot_partition.py BOOTSTRAP [cured]      cured: spreads that customer over a hundred keys
"""
import random
import sys
import time

from confluent_kafka import Producer

from kafka_topic import create_topic

random.seed(1)  # the same records each time
bootstrap, is_fixed = sys.argv[1], "cured" in sys.argv[2:]
create_topic(bootstrap, "clicks", partitions=6)
producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "linger.ms": 20})
while True:
    for _ in range(250):
        customer = "giant" if random.random() < 0.8 else f"customer-{random.randrange(1000)}"
        if is_fixed and customer == "giant":
            customer = f"giant-{random.randrange(100)}"
        producer.produce("clicks", key=customer, value="clicked on something")
    producer.poll(0)
    time.sleep(0.1)
