#!/usr/bin/env python3
"""Poison record: the consumer crashes on an order that is not valid JSON. It restarts, fetches the same order, and
crashes again.

usage: poison_record.py BOOTSTRAP [cured]      cured: sends such orders to a dead-letter topic and continues
"""
import json
import sys
import time

from confluent_kafka import Consumer, Producer

from kafka_topic import create_topic

bootstrap, is_fixed = sys.argv[1], "cured" in sys.argv[2:]
create_topic(bootstrap, "orders", partitions=1)
create_topic(bootstrap, "orders-failed", partitions=1)
producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
if not is_fixed:
    for number in range(100):
        producer.produce("orders", key=f"order-{number}", value=json.dumps({"pears": 2}) if number != 40 else '{"pears": two}')
    producer.flush()


def bill_orders():
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "billing", "client.id": "billing-1", "auto.offset.reset": "earliest",
                         "enable.auto.commit": False, "session.timeout.ms": 6000, "heartbeat.interval.ms": 300})
    consumer.subscribe(["orders"])
    try:
        while True:
            order = consumer.poll(1)
            if order is None or order.error():
                continue
            try:
                json.loads(order.value())["pears"]
            except ValueError:
                if not is_fixed:
                    raise
                producer.produce("orders-failed", key=order.key(), value=order.value())
                producer.flush()
            consumer.commit(order, asynchronous=False)
    finally:
        consumer.close()


while True:  # restart on failure, like a supervisor
    try:
        bill_orders()
    except ValueError as error:
        print("billing-1 failed:", error)
    time.sleep(0.5)
