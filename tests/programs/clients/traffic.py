#!/usr/bin/env python3
"""librdkafka clients, one per thread, that produce to and consume from a topic while a test injects faults.

README.md describes the options, the commands on standard input, and the output events.
"""
import collections
import contextlib
import itertools
import json
import os
import random
import re
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

RECORDS_PER_TRANSACTION = 8
STALL_MS = 60_000
DEADLOCK_SECONDS = 20


def now_ms():
    return time.monotonic_ns() // 1_000_000


def retry(step):
    """Repeats a step of a transaction until it has an outcome."""
    while True:
        try:
            return step(10)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


class WrongBrokerDetector:
    """A logger that notices when librdkafka takes another broker for a partition's leader (docs/limits.md)."""

    def __init__(self):
        self.since_ms, self.is_stuck = {}, False
        self.lines, self.progress_ms = collections.deque(maxlen=5000), now_ms()

    def show_stall(self, has_progress):
        """Prints the library's last log lines once per stall, since the brokers' logs cannot explain it."""
        if has_progress:
            self.progress_ms = now_ms()
        elif self.progress_ms and now_ms() - self.progress_ms > STALL_MS:
            self.progress_ms = None
            sys.stderr.write("".join(self.lines))

    def log(self, _level, text, *arguments):
        line = text % arguments
        self.lines.append(f"{now_ms()} {line}\n")
        if match := re.search(r"\[(\d+)\]: leader (\d+) unchanged, not migrating away from preferred replica \2$", line):
            self.is_stuck |= now_ms() - self.since_ms.setdefault(match[1], now_ms()) > 3000
        elif match := re.search(r"\[(\d+)\]: joining broker", line):  # so it was only on its way
            self.since_ms.pop(match[1], None)


class Watchdog:
    """Notices when the threads of a consumer have deadlocked (docs/limits.md): its statistics stop."""

    def __init__(self):
        self.silent_seconds, self.has_fired = 0, False
        self.settings = {"statistics.interval.ms": 1000, "stats_cb": lambda _: setattr(self, "silent_seconds", 0)}

    def wait_for(self, thread):
        while thread.is_alive() and not self.has_fired:
            thread.join(1)
            self.silent_seconds += 1
            self.has_fired = self.silent_seconds > DEADLOCK_SECONDS


class Client:
    def __init__(self, options, writing, reading):
        self.topic, self.partitions = options["topic"], options["partitions"]
        self.interval_seconds = options["pause_ms"] / 1000
        self.name, self.options, self.writing, self.reading = options["name"], options, writing, reading
        # A frozen broker keeps its connections open, so only this timeout makes a client fail over.
        self.settings = {"bootstrap.servers": options["bootstrap"], "client.id": self.name, "socket.timeout.ms": 5000,
                         "reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 200, "log_level": 0,
                         "error_cb": self.on_error, **options.get("settings", {})}
        self.numbers, self.random = itertools.count(), random.Random(self.name)
        self.positions = dict.fromkeys(range(self.partitions), 0)  # of a reader
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def emit(self, event, *details):
        fields = (now_ms(), self.name, event, *details)
        sys.stdout.write(" ".join(map(str, fields)) + "\n")

    def on_error(self, error):
        if error.fatal():
            self.emit("failed", error)

    def run(self):
        kind = self.options["kind"]
        if kind in ("producer", "transactions"):
            return self.report_failure(self.produce if kind == "producer" else self.transact)
        while self.reading.is_set():
            watchdog = Watchdog()
            thread = threading.Thread(target=self.report_failure, args=(self.read if kind == "reader" else self.read_as_member, watchdog))
            thread.start()
            watchdog.wait_for(thread)
            if not watchdog.has_fired:
                return
            self.emit("retries", "with a new consumer, because librdkafka does not respond")

    def report_failure(self, work, *arguments):
        try:
            work(*arguments)
        except Exception as error:
            self.emit("failed", repr(error))

    def producer(self, **more):
        return Producer({"enable.idempotence": True, "acks": "all", "linger.ms": 5, "request.timeout.ms": 5000,
                         "retry.backoff.ms": 50, "retry.backoff.max.ms": 200, **self.settings, **more})

    def send(self, producer, partition, number, on_delivery):
        """Calls on_delivery(error, the details of an `acknowledged` event)."""
        sent_ms, record = now_ms(), {"value": f"{self.name}:{number}:" + "x" * self.random.randrange(200)}
        if "keys" in self.options:
            record["key"] = f"{partition}-{number % self.options['keys']}"
            if number % self.options["delete_every"] == 0:
                record |= {"value": None, "headers": {"id": record["value"]}}
        producer.produce(self.topic, partition=partition, **record, on_delivery=lambda error, message: on_delivery(
            error, (partition, number, -1 if message.offset() is None else message.offset(), sent_ms)))
        while (remaining := self.interval_seconds - (now_ms() - sent_ms) / 1000) > 0:
            producer.poll(remaining + 0.001)

    def produce(self):
        def on_delivery(error, details):
            if error:
                self.emit("failed", "record", details[1], "of partition", details[0], error)
            else:
                self.emit("acknowledged", *details)

        producer = self.producer(**{"message.timeout.ms": 0})
        while self.writing.is_set():
            self.send(producer, self.random.randrange(self.partitions), next(self.numbers), on_delivery)
        while producer.flush(10):
            pass

    def transact(self):
        """Commits most transactions and aborts every fifth. After an error, a new producer takes over."""
        while True:
            producer = self.producer(**{"transactional.id": self.name, "error_cb": lambda _: None})
            retry(producer.init_transactions)
            try:
                for count in itertools.takewhile(lambda _: self.writing.is_set(), itertools.count(1)):
                    self.run_transaction(producer, count % 5 != 0)
                return
            except KafkaException as error:
                self.emit("replaced", error)

    def run_transaction(self, producer, should_commit):
        numbers, delivered = list(itertools.islice(self.numbers, RECORDS_PER_TRANSACTION)), []
        producer.begin_transaction()
        for number in numbers:
            partition = self.random.randrange(self.partitions)
            self.emit("added", partition, number, numbers[0])
            if not should_commit:
                self.emit("aborted", partition, number)
            self.send(producer, partition, number, lambda _, details: delivered.append(details))
        while producer.flush(10):  # also before an abort: findings/librdkafka-abort-reuses-a-sequence.sh
            pass
        retry(producer.commit_transaction if should_commit else producer.abort_transaction)
        for details in delivered if should_commit else ():
            self.emit("acknowledged", *details)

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

    def read(self, watchdog):
        """Consumes every partition from the beginning. An out-of-range offset is an error."""
        while self.reading.is_set() and not watchdog.has_fired:
            detector = WrongBrokerDetector()
            debugging = {"debug": "topic,broker,metadata", "logger": detector} if "client.rack" in self.settings else {}
            consumer = Consumer({"group.id": "none", "enable.auto.commit": False, "auto.offset.reset": "error",
                                 "fetch.wait.max.ms": 200, **self.settings, **debugging, **watchdog.settings})
            consumer.assign([TopicPartition(self.topic, *position) for position in self.positions.items()])
            while self.reading.is_set() and not watchdog.has_fired and not detector.is_stuck:
                try:
                    messages = consumer.consume(500, timeout=0.2)
                except UnicodeDecodeError:  # the call may have taken records with it
                    self.emit("retries", "with a new consumer, because librdkafka has logged a line that is not text")
                    break
                self.emit_records("read", messages)
                detector.show_stall(bool(messages))
                self.positions |= {m.partition(): m.offset() + 1 for m in messages if not m.error()}
            if detector.is_stuck:
                self.emit("retries", "with a new consumer, because librdkafka fetches from the wrong broker")
            with contextlib.suppress(UnicodeDecodeError):
                consumer.close()

    def read_as_member(self, watchdog):
        is_classic = self.settings.get("group.protocol") != "consumer"  # with KIP-848, the timeouts are broker configs
        timeouts = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 500} if is_classic else {}
        consumer = Consumer({"group.id": self.options["group"], "enable.auto.commit": False,
                             "auto.offset.reset": "earliest", "fetch.wait.max.ms": 200, **timeouts, **self.settings, **watchdog.settings})
        consumer.subscribe([self.topic], on_assign=lambda _, added: [self.emit("assigned", p.partition) for p in added])
        while self.reading.is_set() and not watchdog.has_fired:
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
                if not result.error and not watchdog.has_fired:
                    self.emit("committed", result.partition, result.offset)
        consumer.close()


def main():
    sys.stdout.reconfigure(line_buffering=True)
    writing, reading = threading.Event(), threading.Event()
    writing.set()
    reading.set()
    clients = [Client(options, writing, reading) for options in json.loads(sys.argv[1])]
    finished = sys.stdin.readline()
    writing.clear()
    if finished:
        for client in clients:
            if client.options["kind"] in ("producer", "transactions"):
                client.thread.join()
        sys.stdout.write("written\n")
        sys.stdin.readline()
    reading.clear()
    for client in clients:
        client.thread.join()
    os._exit(0)  # a deadlocked consumer never closes


if __name__ == "__main__":
    main()
