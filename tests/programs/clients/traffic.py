#!/usr/bin/env python3
"""librdkafka clients, one per thread, that produce to and consume from a topic while a test injects faults.

README.md describes the options, the commands on standard input, and the output events.
"""
import json
import random
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition


class Client:
    def __init__(self, common, options, writing, reading):
        self.topic, self.partitions = common["topic"], common["partitions"]
        self.interval_seconds = common["pause_ms"] / 1000
        self.name, self.options, self.writing, self.reading = options["name"], options, writing, reading
        # A frozen broker keeps its connections open, so only this timeout makes a client fail over.
        self.settings = {"bootstrap.servers": common["bootstrap"], "client.id": self.name, "socket.timeout.ms": 5000,
                         "reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 200, "log_level": 0,
                         "error_cb": self.on_error, **options.get("settings", {})}
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def emit(self, event, *details):
        fields = (time.monotonic_ns() // 1_000_000, self.name, event, *details)
        sys.stdout.write(" ".join(map(str, fields)) + "\n")

    def on_error(self, error):
        if error.fatal():
            self.emit("failed", error)

    def run(self):
        try:
            {"producer": self.produce, "reader": self.read, "member": self.read_as_member}[self.options["kind"]]()
        except Exception as error:
            self.emit("failed", repr(error))

    def produce(self):
        producer = Producer({"enable.idempotence": True, "acks": "all", "linger.ms": 5, "message.timeout.ms": 0,
                             "request.timeout.ms": 5000, "retry.backoff.ms": 50, "retry.backoff.max.ms": 200,
                             **self.settings})
        numbers, rng = [0] * self.partitions, random.Random(self.name)

        def delivery_callback(partition, number):
            def callback(error, message):
                if error:
                    self.emit("failed", "record", number, "of partition", partition, error)
                else:
                    self.emit("acknowledged", partition, number, -1 if message.offset() is None else message.offset())
            return callback

        while self.writing.is_set():
            partition = rng.randrange(self.partitions)
            number = numbers[partition]
            numbers[partition] += 1
            value = f"{self.name}:{number}:" + "x" * rng.randrange(200)
            producer.produce(self.topic, value, partition=partition, on_delivery=delivery_callback(partition, number))
            producer.poll(self.interval_seconds)
        while producer.flush(10):
            pass

    def emit_records(self, event, messages):
        for message in messages:
            error = message.error()
            if error and (error.fatal() or error.code() == KafkaError._AUTO_OFFSET_RESET):
                raise KafkaException(error)
            if error:
                self.emit("retries", error)
                continue
            producer, number, _ = message.value().decode().split(":", 2)
            self.emit(event, message.partition(), message.offset(), producer, number)

    def read(self):
        """Consumes every partition from the beginning. An out-of-range offset is an error."""
        consumer = Consumer({"group.id": "none", "enable.auto.commit": False, "auto.offset.reset": "error",
                             "fetch.wait.max.ms": 200, **self.settings})
        consumer.assign([TopicPartition(self.topic, p, 0) for p in range(self.partitions)])
        while self.reading.is_set():
            self.emit_records("read", consumer.consume(500, timeout=0.2))
        consumer.close()

    def read_as_member(self):
        is_classic = self.settings.get("group.protocol") != "consumer"  # with KIP-848, the timeouts are broker configs
        timeouts = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 500} if is_classic else {}
        consumer = Consumer({"group.id": self.options["group"], "enable.auto.commit": False,
                             "auto.offset.reset": "earliest", "fetch.wait.max.ms": 200, **timeouts, **self.settings})
        consumer.subscribe([self.topic], on_assign=lambda _, added: [self.emit("assigned", p.partition) for p in added])
        while self.reading.is_set():
            messages = consumer.consume(500, timeout=0.2)
            self.emit_records("processed", messages)
            offsets = {m.partition(): m.offset() + 1 for m in messages if not m.error()}
            if not offsets:
                continue
            try:
                results = consumer.commit(offsets=[TopicPartition(self.topic, p, o) for p, o in offsets.items()],
                                          asynchronous=False)
            except KafkaException:
                continue  # the next owner reads these records again
            for result in results:
                if not result.error:
                    self.emit("committed", result.partition, result.offset)
        consumer.close()


def main():
    common = json.loads(sys.argv[1])
    sys.stdout.reconfigure(line_buffering=True)
    writing, reading = threading.Event(), threading.Event()
    writing.set()
    reading.set()
    clients = [Client(common, options, writing, reading) for options in common["clients"]]
    finished = sys.stdin.readline()
    writing.clear()
    if finished:
        for client in clients:
            if client.options["kind"] == "producer":
                client.thread.join()
        sys.stdout.write("written\n")
        sys.stdin.readline()
    reading.clear()
    for client in clients:
        client.thread.join()


if __name__ == "__main__":
    main()
