"""Writes transactions with librdkafka."""
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT


class Transactions:
    def __init__(self, bootstrap, name, timeout_ms=900_000):
        self.producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": name, "transaction.timeout.ms": timeout_ms})
        self.producer.init_transactions(TIMEOUT)

    def begin(self, topic, *values):
        self.producer.begin_transaction()
        for value in values:
            self.producer.produce(topic, value, partition=0)
        self.producer.flush(TIMEOUT)

    def commit(self, topic, *values):
        self.begin(topic, *values)
        self.producer.commit_transaction(TIMEOUT)

    def abort(self, topic, *values):
        self.begin(topic, *values)
        self.producer.abort_transaction(TIMEOUT)
