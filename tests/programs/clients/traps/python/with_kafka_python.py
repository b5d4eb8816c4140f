"""kafka-python."""
import contextlib

import kafka
from python_options import options

NAMES = dir(kafka)


def new_sender(s):
    producer = kafka.KafkaProducer(**options(s), compression_type=s.get("codec"), transactional_id=s.get("transactional_id"),
                                   bootstrap_timeout_ms=s.get("bootstrap_timeout_ms", 30_000))
    if "transactional_id" in s:
        producer.init_transactions()

    def send(value):
        if "transactional_id" in s:
            producer.begin_transaction()
        producer.send(s["topic"], value).get()
        if "transactional_id" in s:
            producer.commit_transaction()
    return send


def read(s):
    with contextlib.closing(kafka.KafkaConsumer(**options(s), isolation_level="read_committed", auto_offset_reset="earliest")) as consumer:
        consumer.assign([kafka.TopicPartition(s["topic"], 0)])
        for record in consumer:
            yield record.value


def follow(s):
    with contextlib.closing(kafka.KafkaConsumer(s["topic"], **options(s), group_id=s["topic"])) as consumer:
        for record in consumer:
            yield record.value
