"""Offset lookup by timestamp, Kafka's sentinel timestamps, and DeleteRecords."""
import json
import tempfile

from confluent_kafka import Consumer, TopicPartition
from kafka import KafkaConsumer
from kafka import TopicPartition as PythonPartition

from tests.harness.checks import TIMEOUT, equal
from tests.harness.clients import Record

START = 1_700_000_000_000


def test_by_time(world):
    """Seeking by time finds the first record at or after it, for librdkafka, Java and kafka-python."""
    world.create("by-time", 1, segment_bytes=1048576, message_timestamp_before_max_ms=9223372036854775807, retention_ms=-1)
    records = [Record(None, b"x" * 5000, timestamp=START + i * 1000) for i in range(600)]
    world.client("librdkafka").produce(world.bootstrap, "by-time", records)
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "unused"})
    python = KafkaConsumer(bootstrap_servers=world.bootstrap)
    for timestamp_ms, expected in ((0, 0), (START, 0), (START + 1, 1), (START + 123_000, 123), (START + 122_500, 123), (START + 599_000, 599),
                                   (START + 599_001, None)):
        actual = consumer.offsets_for_times([TopicPartition("by-time", 0, timestamp_ms)], timeout=TIMEOUT)[0].offset
        equal(None if actual < 0 else actual, expected, f"librdkafka: the offset at {timestamp_ms - START} ms")
        found = python.offsets_for_times({PythonPartition("by-time", 0): timestamp_ms})[PythonPartition("by-time", 0)]
        equal(found.offset if found else None, expected, f"kafka-python: the offset at {timestamp_ms - START} ms")
        tool_output = world.tool("kafka-get-offsets", "--topic", "by-time", "--time", timestamp_ms).ok().strip()
        equal(tool_output, "" if expected is None else f"by-time:0:{expected}", f"kafka-get-offsets at {timestamp_ms - START} ms")
    consumer.close()
    python.close()


def test_get_offsets(world):
    """kafka-get-offsets returns earliest, latest and all other kinds as for Apache Kafka."""
    world.create("named-offsets", 3)
    world.client("librdkafka").produce(world.bootstrap, "named-offsets",
                                       [Record(None, b"x", partition=i % 2, timestamp=START + (i * 7) % 10) for i in range(10)])
    with world.transcript("offsets") as t:
        for time in ("-1", "-2", "-3", "-4", "-5", "latest", "earliest", "max-timestamp", str(START + 5)):
            t.run("kafka-get-offsets", "--topic", "named-offsets", "--time", time)
        t.run("kafka-get-offsets", "--topic", "named-offsets", "--partitions", "0,2")
        t.run("kafka-get-offsets", "--topic-partitions", "named-offsets:1-3")
        t.run("kafka-get-offsets", "--topic", "missing")
        t.run("kafka-get-offsets", "--topic", "named-offsets", "--partitions", "9")


def test_delete_records(world):
    """kafka-delete-records advances the log start offset and reports errors as with Apache Kafka."""
    world.create("shortened", 2)
    world.client("librdkafka").produce(world.bootstrap, "shortened", [Record(None, b"x", partition=i % 2) for i in range(20)])
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file, world.transcript("delete_records") as t:
        def delete(partition, offset):
            file.seek(0)
            file.truncate()
            json.dump({"version": 1, "partitions": [{"topic": "shortened", "partition": partition, "offset": offset}]}, file)
            file.flush()
            t.note(f"delete partition {partition} before {offset}")
            result = world.tool("kafka-delete-records", "--offset-json-file", file.name)
            t.note(result.out)

        delete(0, 4)
        delete(1, -1)
        delete(0, 2)
        delete(0, 99)
        t.run("kafka-get-offsets", "--topic", "shortened", "--time", "-2")
        t.run("kafka-get-offsets", "--topic", "shortened", "--time", "-1")
    consumed = world.client("librdkafka").consume(world.bootstrap, "shortened", 6)
    equal([r.offset for r in consumed], [4, 5, 6, 7, 8, 9], "remaining offsets")
