#!/usr/bin/env python3
"""Processes the payments in a topic. A failed payment goes to TOPIC.retry or TOPIC.dead without blocking later ones.

usage: payments.py KAFKA TOPIC
"""
import json
import signal
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer

MAX_ATTEMPTS = 3


def pay(customer, value, attempt):
    """Placeholder for your business logic. ValueError is not retriable."""
    payment = json.loads(value)
    if attempt <= payment["fails"]:
        raise RuntimeError("the bank is not responding")
    print(f"{customer.decode()} {payment['id']}\n", end="", flush=True)  # a single write, since stdout may be shared


def forward(producer, message, topic, headers):
    """Produces the record to `topic` and waits for the acknowledgment."""
    errors = []
    producer.produce(topic, message.value(), message.key(), headers=headers,
                     on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors != [None]:
        raise KafkaException(*errors)


def main():
    kafka, topic = sys.argv[1:]
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    producer = Producer({"bootstrap.servers": kafka, "linger.ms": 0,
                         "enable.idempotence": True})  # a retry after a lost response creates no duplicate
    consumer = Consumer({"bootstrap.servers": kafka, "group.id": topic, "auto.offset.reset": "earliest",
                         "enable.auto.commit": False})  # commit only once a payment is processed or forwarded
    consumer.subscribe([topic])
    while not stopping.is_set():
        message = consumer.poll(0.5)
        if message is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        headers = message.headers() or []
        failed = {"failed-topic": topic, "failed-partition": str(message.partition()),
                  "failed-offset": str(message.offset())}
        failed |= {name: value for name, value in headers if name.startswith("failed-")}  # keep a retry's origin
        attempt = int(failed.get("failed-attempts", 0)) + 1
        try:
            pay(message.key(), message.value(), attempt)
        except Exception as error:
            give_up = isinstance(error, ValueError) or attempt == MAX_ATTEMPTS
            failed |= {"failed-attempts": str(attempt), "failed-error": str(error)}
            other_headers = [(name, value) for name, value in headers if name not in failed]
            forward(producer, message, topic + (".dead" if give_up else ".retry"), other_headers + list(failed.items()))
        consumer.commit(message, asynchronous=False)
    consumer.close()


if __name__ == "__main__":
    main()
