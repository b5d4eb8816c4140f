#!/usr/bin/env python3
"""Runs one member of a consumer group (librdkafka) in its own process, which tests can kill. Takes its options as a JSON argument.

    {"bootstrap", "topic", "group", "settings": {...}, "commit": "after" | "before" | "never", "stall_seconds": 0,
     "stop_at": null}

A record counts as processed when its line is printed; `commit` chooses whether its offset is committed after or before that.
At the offset `stop_at` the member hangs between these two steps.
Prints events as JSON lines: {"assigned": [...]}, {"revoked": [...]}, {"record": [partition, offset]}, {"committed": [partition, offset]},
{"stopped": offset}, {"error": name}.
"""
import json
import signal
import sys
import time

from confluent_kafka import Consumer, KafkaException, TopicPartition


def emit(**event):
    sys.stdout.write(json.dumps(event) + "\n")
    sys.stdout.flush()


def commit(consumer, message):
    consumer.commit(offsets=[TopicPartition(message.topic(), message.partition(), message.offset() + 1)], asynchronous=False)
    emit(committed=[message.partition(), message.offset()])


def process(_, message):
    emit(record=[message.partition(), message.offset()])


def main():
    options = json.loads(sys.argv[1])
    steps = {"after": (process, commit), "before": (commit, process), "never": (process,)}[options.get("commit", "never")]
    consumer = Consumer({"bootstrap.servers": options["bootstrap"], "group.id": options["group"], "auto.offset.reset": "earliest",
                         "enable.auto.commit": False, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500,
                         **options.get("settings", {})})
    consumer.subscribe([options["topic"]],
                       on_assign=lambda _, parts: emit(assigned=sorted(p.partition for p in parts)),
                       on_revoke=lambda _, parts: emit(revoked=sorted(p.partition for p in parts)),
                       on_lost=lambda _, parts: emit(revoked=sorted(p.partition for p in parts)))
    emit(started=True)
    while True:
        message = consumer.poll(0.1)
        if message is None:
            continue
        if message.error():
            emit(error=message.error().name())
            if message.error().fatal():
                return
            continue
        try:
            for step in steps:
                step(consumer, message)
                if message.offset() == options.get("stop_at"):
                    emit(stopped=message.offset())
                    signal.pause()
        except KafkaException as error:
            emit(error=error.args[0].name())
        time.sleep(options.get("stall_seconds", 0))


if __name__ == "__main__":
    main()
