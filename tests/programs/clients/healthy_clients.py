#!/usr/bin/env python3
"""Well-behaved clients that keep a broker busy: a topic with many keys, a skewed load, and a two-member consumer
group.

usage: healthy_clients.py BOOTSTRAP
"""
import pathlib
import random
import sys
import time

from confluent_kafka import Consumer, Producer

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "examples" / "pitfalls"))
from kafka_topic import create_topic  # noqa: E402

random.seed(1)
bootstrap = sys.argv[1]
create_topic(bootstrap, "visits", partitions=6)
producer = Producer({"bootstrap.servers": bootstrap, "linger.ms": 10})  # not idempotent: most applications keep this default
consumers = []
for member in range(2):
    consumers.append(Consumer({"bootstrap.servers": bootstrap, "group.id": "counters", "auto.offset.reset": "earliest"}))
    consumers[-1].subscribe(["visits"])
while True:
    for _ in range(200):
        visitor = int(random.paretovariate(0.5)) % 5000
        producer.produce("visits", key=f"visitor-{visitor}", value="x" * random.randrange(2000))
    producer.poll(0)
    for consumer in consumers:
        consumer.consume(1000, timeout=0.02)
    time.sleep(0.05)
