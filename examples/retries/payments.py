#!/usr/bin/env python3
"""Makes the payments of a topic. One that fails goes to TOPIC.retry or TOPIC.dead, and those behind it do not wait.

usage: payments.py KAFKA TOPIC
"""
import json
import signal
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer

ATTEMPTS = 3


def pay(customer, value, attempt):
    """Stands for your work. ValueError means that no other attempt can succeed."""
    payment = json.loads(value)
    if attempt <= payment["fails"]:
        raise RuntimeError("the bank does not answer")
    print(f"{customer.decode()} {payment['id']}\n", end="", flush=True)  # one write: processes share the output


def move(producer, message, topic, headers):
    """Returns when the record is safe in the other topic."""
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
                         "enable.idempotence": True})  # when an answer is lost, it does not write the record twice
    consumer = Consumer({"bootstrap.servers": kafka, "group.id": topic, "auto.offset.reset": "earliest",
                         "enable.auto.commit": False})  # a record is done when it is paid or moved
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
        failed |= {name: value for name, value in headers if name.startswith("failed-")}  # a retry has the origin
        attempt = int(failed.get("failed-attempts", 0)) + 1
        try:
            pay(message.key(), message.value(), attempt)
        except Exception as error:
            hopeless = isinstance(error, ValueError) or attempt == ATTEMPTS
            failed |= {"failed-attempts": str(attempt), "failed-error": str(error)}
            others = [(name, value) for name, value in headers if name not in failed]
            move(producer, message, topic + (".dead" if hopeless else ".retry"), others + list(failed.items()))
        consumer.commit(message, asynchronous=False)
    consumer.close()


if __name__ == "__main__":
    main()
