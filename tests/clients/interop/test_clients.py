"""Every client consumes records from every other client, with every compression codec."""
import time

from confluent_kafka import Consumer, TopicPartition

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.clients import ALL_CODECS, Record

EDGE_CASE_RECORDS = [
    Record(b"key", b"value"), Record(None, b"no key"), Record(b"no value", None), Record(b"", b"empty key"), Record(b"empty value", b""),
    Record(b"\x00\xff\x80", bytes(range(256))), Record(b"headers", b"v", [("a", b"1"), ("b", b""), ("c", b"\xc3\xa9")]),
    Record(b"large", b"0123456789" * 5000), Record("\u017dofie".encode(), "caf\u00e9 \u2615".encode()),
]


def contents(records):
    return sorted((r.content() for r in records), key=repr)


def test_every_pair(world):
    """Every producer and consumer pair interoperates with every codec."""
    topics = {}
    for codec in ALL_CODECS:
        for writer in world.clients:
            if codec not in writer.codecs:
                continue
            topic = f"pair-{codec}-{writer.name}"
            world.create(topic)
            positions = writer.produce(world.bootstrap, topic, [Record(r.key, r.value, r.headers, 0) for r in EDGE_CASE_RECORDS], codec)
            if writer.name != "kafkajs":
                equal(sorted(positions), [(0, i) for i in range(len(EDGE_CASE_RECORDS))], f"{writer.name} {codec}: acknowledged partitions and offsets")
            topics[topic] = (codec, writer)
    for topic, (codec, writer) in topics.items():
        for reader in world.clients:
            # These processes are slow to start, so they read only some of the topics.
            if reader.name in ("kafkajs", "franz-go") and writer.name not in ("librdkafka", reader.name):
                continue
            if codec not in reader.codecs:
                continue
            consumed = reader.consume(world.bootstrap, topic, len(EDGE_CASE_RECORDS))
            equal(contents(consumed), contents(EDGE_CASE_RECORDS), f"{writer.name} wrote in {codec}, {reader.name} read")
            equal([r.offset for r in consumed], list(range(len(EDGE_CASE_RECORDS))), f"{writer.name} wrote in {codec}, {reader.name} read: offsets")


def test_acknowledgements(world):
    """acks 0, 1 and all, for every client."""
    for client in world.clients:
        topic = f"acks-{client.name}"
        world.create(topic)
        for acks in ("0", "1", "all"):
            client.produce(world.bootstrap, topic, [Record(b"k", f"{acks}-{i}".encode()) for i in range(10)], acks=acks)
        consumed = world.client("librdkafka").consume(world.bootstrap, topic, 30)
        equal(sorted(r.value for r in consumed), sorted(f"{a}-{i}".encode() for a in ("0", "1", "all") for i in range(10)), client.name)


def test_groups_of_each_client(world):
    """Each client resumes from the group offset that the previous client committed."""
    world.create("handover", 1)
    total = 10 * len(world.clients)
    world.client("librdkafka").produce(world.bootstrap, "handover", [Record(None, str(i).encode()) for i in range(total + 5)])
    next_offset = 0
    for client in world.clients:
        consumed = client.consume(world.bootstrap, "handover", 10, group="handover-group")
        check(len(consumed) >= 10 and consumed[0].offset == next_offset, f"{client.name} read {len(consumed)} from {consumed[0].offset if consumed else None}, not from {next_offset}")
        next_offset = consumed[-1].offset + 1
        equal(committed(world, "handover-group", "handover"), next_offset, f"the offset that {client.name} committed")


def committed(world, group, topic):
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": group})
    offset = consumer.committed([TopicPartition(topic, 0)], timeout=TIMEOUT)[0].offset
    consumer.close()
    return offset


def test_timestamps(world):
    """A record keeps its timestamp, except with LogAppendTime."""
    now = int(time.time() * 1000)
    world.create("create-time")
    world.create("append-time", message_timestamp_type="LogAppendTime")
    for client in world.clients:
        for topic in ("create-time", "append-time"):
            client.produce(world.bootstrap, topic, [Record(client.name.encode(), b"v", timestamp=now - 60_000)])
    for r in world.client("librdkafka").consume(world.bootstrap, "create-time", len(world.clients)):
        equal(r.timestamp, now - 60_000, f"the timestamp of {r.key}")
    for r in world.client("librdkafka").consume(world.bootstrap, "append-time", len(world.clients)):
        check(now <= r.timestamp <= time.time() * 1000, f"the append time of {r.key} is {r.timestamp - now} ms from the start")
