"""Produces input for applications under test, across node crashes, and reads their output."""
import itertools
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.harness.checks import TIMEOUT, eventually
from tests.harness.reading import with_retries

FAST_RECONNECT = {"log_level": 0, "reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 100}


def create_topics(node, *names, partitions=3, config=None):
    admin = AdminClient({"bootstrap.servers": node.bootstrap, **FAST_RECONNECT})
    for created in admin.create_topics([NewTopic(name, partitions, 1, config=config or {}) for name in names]).values():
        created.result(TIMEOUT)


def write(node, topic, values):
    producer = Producer({"bootstrap.servers": node.bootstrap, **FAST_RECONNECT})
    for value in values:
        producer.produce(topic, value)
    remaining = producer.flush(TIMEOUT)
    assert not remaining, f"{remaining} records were not acknowledged"


class Input:
    """Produces `records_of(number)` exactly once for each number 0, 1, 2, ... Each record is (topic, key, value,
    *headers).
    """

    def __init__(self, node, records_of, pause_s=0.002):
        self.records_of, self.pause_s = records_of, pause_s
        self.count, self.errors, self.stopping = 0, [], threading.Event()
        self.producer = Producer({"bootstrap.servers": node.bootstrap, "enable.idempotence": True, "linger.ms": 5,
                                  "message.timeout.ms": 0, "retry.backoff.ms": 20, "retry.backoff.max.ms": 100, **FAST_RECONNECT})
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        for number in itertools.count():
            for topic, key, value, *headers in self.records_of(number):
                self.producer.produce(topic, value, key, headers=headers, on_delivery=self.on_delivery)
            self.count = number + 1
            self.producer.poll(self.pause_s)
            if self.stopping.is_set():
                return

    def on_delivery(self, error, _):
        if error:
            self.errors.append(str(error))

    def finish(self):
        """Stops producing and waits for all acknowledgments. Returns how many times `records_of` was called."""
        self.stopping.set()
        self.thread.join()
        remaining = self.producer.flush(TIMEOUT)
        assert not remaining and not self.errors, f"{remaining} records were not acknowledged, {len(self.errors)} failed: {self.errors[:3]}"
        return self.count

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.stopping.set()
        self.thread.join()


def committed(node, topic):
    """Returns a topic's committed records as (key, value), in order within each partition."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "none", "enable.auto.commit": False,
                         "auto.offset.reset": "error", "enable.partition.eof": True, **FAST_RECONNECT})
    remaining = set(consumer.list_topics(topic, timeout=TIMEOUT).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, p, 0) for p in remaining])
    records, deadline = [], time.monotonic() + TIMEOUT
    while remaining:
        assert time.monotonic() < deadline, f"timed out before reaching the end of {topic}"
        for message in consumer.consume(10_000, timeout=0.2):
            if message.error() is None:
                records.append(tuple(part and part.decode() for part in (message.key(), message.value())))
            elif message.error().code() == KafkaError._PARTITION_EOF:
                remaining.discard(message.partition())
            else:
                raise AssertionError(f"reading {topic} failed: {message.error()}")
    consumer.close()
    return records


def committed_size(node, topic):
    """Returns the sum of the read_committed end offsets of a topic's partitions."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "none", **FAST_RECONNECT})
    partitions = consumer.list_topics(topic, timeout=TIMEOUT).topics[topic].partitions
    size = sum(with_retries(lambda p=p: consumer.get_watermark_offsets(TopicPartition(topic, p), timeout=TIMEOUT)[1]) for p in partitions)
    consumer.close()
    return size


def commit(consumer, offsets, retried=(KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_LOAD_IN_PROGRESS)):
    """Commits offsets, retrying while a new coordinator has not yet taken over or loaded its partition."""

    def is_committed():
        try:
            return consumer.commit(offsets=offsets, asynchronous=False)
        except KafkaException as error:
            if error.args[0].code() not in retried:
                raise
    eventually(is_committed, "the coordinator has loaded the group")
