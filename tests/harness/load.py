"""The crash test's workload: idempotent producers and a committing consumer, which keep running while the node is
killed and restarted.
"""
import random
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from tests.harness.checks import TIMEOUT, eventually

RECONNECT = {"reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 50, "log_level": 0}


class Load:
    def __init__(self, bootstrap, topic, group, partitions, ledger, seed):
        self.bootstrap, self.topic, self.group, self.partitions, self.ledger = bootstrap, topic, group, partitions, ledger
        self.rng = random.Random(seed)
        self.violations = []
        self.stopping = threading.Event()
        self.committed = {}   # partition -> the last offset whose commit was acknowledged
        self.attempted = {}   # partition -> the last offset whose commit was attempted
        self.commits = 0
        self.threads = [threading.Thread(target=self.produce, args=(i, codec), daemon=True) for i, codec in enumerate(("none", "lz4", "zstd"))]
        self.threads.append(threading.Thread(target=self.consume, daemon=True))

    def start(self):
        """Starts the clients and waits until each has received an acknowledgment. librdkafka requests a producer id
        only every half second, and starts over if it loses its connection, so killing the node earlier could keep
        a producer from ever starting.
        """
        for thread in self.threads:
            thread.start()
        eventually(lambda: len(self.ledger.producers_acknowledged()) == len(self.threads) - 1 and self.commits,
                   "every client has started")

    def produce(self, producer_number, codec):
        producer = Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True, "acks": "all", "compression.type": codec,
                             "linger.ms": 2, "message.timeout.ms": 0, "retry.backoff.ms": 20, "retry.backoff.max.ms": 100,
                             "queue.buffering.max.messages": 500, "error_cb": self.on_error, **RECONNECT})
        rng = random.Random(producer_number)

        def delivered(partition, number):
            def callback(error, message):
                if error:
                    self.violations.append(f"producer {producer_number}: record {number} of partition {partition} failed: {error}")
                else:
                    violation = self.ledger.acknowledge(producer_number, partition, number, message.offset())
                    if violation:
                        self.violations.append(violation)
            return callback

        while not self.stopping.is_set():
            partition = rng.randrange(self.partitions)
            number = self.ledger.send(producer_number, partition)
            value = f"{producer_number}:{number}:".encode() + bytes(rng.randrange(200))
            while True:
                try:
                    producer.produce(self.topic, value, partition=partition, on_delivery=delivered(partition, number))
                    break
                except BufferError:
                    producer.poll(0.02)
            producer.poll(0)
            if number % 4 == 0:
                time.sleep(0.001)
        if producer.flush(TIMEOUT):
            self.violations.append(f"producer {producer_number}: {len(producer)} records were not acknowledged")

    def on_error(self, error):
        if error.fatal():
            self.violations.append(f"fatal client error: {error}")

    def consume(self):
        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": self.group, "auto.offset.reset": "earliest",
                             "enable.auto.commit": False, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500,
                             "error_cb": self.on_error, **RECONNECT})
        consumer.subscribe([self.topic])
        while not self.stopping.is_set():
            messages = [m for m in consumer.consume(200, timeout=0.05) if not m.error()]
            if not messages:
                continue
            next_offsets = {m.partition(): m.offset() + 1 for m in messages}
            self.attempted.update(next_offsets)
            try:
                results = consumer.commit(offsets=[TopicPartition(self.topic, p, o) for p, o in next_offsets.items()], asynchronous=False)
                for result in results:
                    if not result.error:
                        self.committed[result.partition] = result.offset
                        self.commits += 1
            except KafkaException:
                pass  # the node was killed; the commit may or may not have succeeded
        consumer.close()

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join()
