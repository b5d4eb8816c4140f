#!/usr/bin/env python3
"""Compares compaction with Apache Kafka, and tests it under SIGKILL.

1. Moldau and Apache Kafka compact the same records with the same settings. Both must keep the same offsets, keys and values, and kafka-dump-log must
   find no fault in Moldau's files.
2. Apache Kafka opens the directory that Moldau compacted and compacts it further. Then Moldau does the same.
3. Records of magic 0 and 1, which only old files contain, are compacted as Apache Kafka does it.
4. __consumer_offsets is compacted without losing the groups' offsets.
5. A node that compacts constantly is killed repeatedly under load. The last acknowledged value of every key must survive.

Ends with `compaction: N passed, N failed`.
"""
import gzip
import pathlib
import random
import shutil
import struct
import sys
import threading
import time
import zlib

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import runner, suite  # noqa: E402

TOPIC = "compacted"
# Compact as soon as anything is dirty.
EAGER = {"log.cleaner.backoff.ms": "200", "log.cleaner.min.cleanable.ratio": "0.0"}


class World(suite.World):
    def node(self, target, name, port, **properties):
        from harness.node import Node
        return Node(target, self.folder / f"node-{name}", port, {**EAGER, **properties}, self.shards)

    def create(self, node, **configs):
        words = [word for key, value in configs.items() for word in ("--config", f"{key.replace('_', '.')}={value}")]
        self.tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, "--create", "--topic", TOPIC, "--partitions", "1",
                       "--config", "cleanup.policy=compact", *words).ok()


def produce(node, records, **settings):
    """Writes (key, value, codec) tuples in order, with one producer for each codec."""
    from confluent_kafka import Producer
    failed = []
    producers = {}
    last = None
    for key, value, codec in records:
        if codec not in producers:
            producers[codec] = Producer({"bootstrap.servers": node.bootstrap, "compression.type": codec, "linger.ms": 5, "acks": "all",
                                         "enable.idempotence": True, "partitioner": "murmur2_random", **settings})
        if last is not None and last is not producers[codec]:
            last.flush(30)
        last = producers[codec]
        while True:
            try:
                last.produce(TOPIC, key=key, value=value, timestamp=1_750_000_000_000, on_delivery=lambda e, m: e and failed.append(e))
                break
            except BufferError:
                last.poll(0.1)
        last.poll(0)
    for producer in producers.values():
        producer.flush(30)
    runner.equal(failed, [], "records that were refused")


def read(node):
    """Returns the whole topic as [(offset, key, value)]."""
    from confluent_kafka import Consumer, TopicPartition
    from crash.reading import asked
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True,
                         "check.crcs": True, "log_level": 0})
    deadline = time.monotonic() + 60
    start, _ = asked(lambda: consumer.get_watermark_offsets(TopicPartition(TOPIC, 0), timeout=30))
    consumer.assign([TopicPartition(TOPIC, 0, start)])
    records = []
    while time.monotonic() < deadline:
        for message in consumer.consume(1000, timeout=0.5):
            if message.error() is None:
                records.append((message.offset(), message.key(), message.value()))
            elif message.error().code() == -191:  # the end of the partition
                consumer.close()
                return records
            else:
                raise AssertionError(f"reading failed: {message.error()}")
    raise AssertionError("the topic could not be read to its end within a minute")


def cleaned_up_to(node, topic=TOPIC):
    """Returns the cleaner's checkpoint for the topic's only partition."""
    file = node.data / "cleaner-offset-checkpoint"
    for line in file.read_text().splitlines()[2:] if file.exists() else []:
        name, partition, offset = line.rsplit(" ", 2)
        if name == topic and partition == "0":
            return int(offset)
    return 0


def end_segment(node):
    """Writes a record that starts a new segment, so that everything before it can be compacted. Returns its offset."""
    time.sleep(1.5)
    from confluent_kafka import Producer
    told = []
    producer = Producer({"bootstrap.servers": node.bootstrap, "acks": "all"})
    producer.produce(TOPIC, key=b"end", value=b"", on_delivery=lambda e, m: told.append(m.offset()))
    producer.flush(30)
    return told[0]


def clean_all(node):
    end = end_segment(node)
    runner.eventually(lambda: cleaned_up_to(node) >= end, f"{node.target} has cleaned up to offset {end}", 60)
    return end


def keyed_records(seed, count, keys):
    """Yields records of which later ones supersede most, some by tombstones."""
    dice = random.Random(seed)
    for n in range(count):
        key = b"key-%d" % dice.randrange(keys)
        value = None if dice.random() < 0.1 else b"value-%d-" % n + bytes(dice.choices(b"abcdefgh", k=dice.randrange(600)))
        yield key, value, ("none", "gzip", "snappy", "lz4", "zstd")[n * 5 // count]


@runner.case("comparison: Moldau and Apache Kafka keep the same records, and compact each other's directory further")
def beside_kafka(world):
    from harness.log_files import faults_in_files
    left = {}
    settings = {"segment_bytes": "1048576", "segment_ms": "1000"}
    for target in ("moldau", "kafka"):
        with world.node(target, target, world.port) as node:
            node.start()
            world.create(node, **settings)
            produce(node, keyed_records(1, 15_000, 2_000))
            end = clean_all(node)
            left[target] = [record for record in read(node) if record[0] < end]
            runner.check(len(left[target]) <= 2_000, f"{len(left[target])} records of 2000 keys are left on {target}")
            node.stop()
            if target == "moldau":
                runner.equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")
    runner.equal(left["moldau"], left["kafka"], "the remaining records")

    # Apache Kafka continues in Moldau's directory, then Moldau continues in the same one.
    state = {key: value for _, key, value in left["moldau"]}
    for turn, target in enumerate(("kafka", "moldau")):
        with world.node(target, "moldau", world.port) as node:
            node.start()
            before = read(node)
            runner.equal({key: value for _, key, value in before if key != b"end"}, state, f"values that {target} reads in the other's directory")
            records = list(keyed_records(2 + turn, 3_000, 500))
            produce(node, records)
            end = clean_all(node)
            state.update({key: value for key, value, _ in records})
            after = [record for record in read(node) if record[0] < end]
            runner.equal({key: value for _, key, value in after if key != b"end"}, state, f"the values after {target} cleaned further")
            runner.equal(len({key for _, key, _ in after}), len(after), f"keys that {target} left once only")
            node.stop()
            # Apache Kafka 4.4.0 stops without trimming its newest indexes, and kafka-dump-log then fails on them.
            if target == "moldau":
                runner.equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")


def old_message(magic, offset, key, value, attributes=0):
    def sized(text):
        return struct.pack(">i", -1) if text is None else struct.pack(">i", len(text)) + text
    times = struct.pack(">q", 1_750_000_000_000 + offset) if magic else b""
    body = struct.pack(">bb", magic, attributes) + times + sized(key) + sized(value)
    return struct.pack(">qiI", offset, len(body) + 4, zlib.crc32(body)) + body


def old_history(seed, keys):
    """Returns a segment with messages of magic 0, then 1, plain and compressed, with `keys` keys each, and the segment's end offset."""
    dice, parts, offset = random.Random(seed), [], 0

    def keyed():
        return b"key-%d-%d" % (magic, dice.randrange(keys)), None if dice.random() < 0.1 else b"value-%d" % offset

    for magic in (0, 1):
        for _ in range(150):
            parts.append(old_message(magic, offset, *keyed()))
            offset += 1
            count = dice.randrange(1, 6)
            inner = b"".join(old_message(magic, n if magic else offset + n, *keyed()) for n in range(count))
            offset += count
            parts.append(old_message(magic, offset - 1, None, gzip.compress(inner, mtime=0), attributes=1))
    return b"".join(parts), offset


def headers_in(folder):
    """Returns the batch headers in a partition's files, without lengths, checksums and the time of the delete horizon."""
    found = []
    for file in sorted(folder.glob("*.log")):
        content, at = file.read_bytes(), 0
        while at + 61 <= len(content):
            base, size, epoch, magic, _, attributes, last, first_ms, *rest = struct.unpack_from(">qiibIhiqqqhii", content, at)
            found.append((base, epoch, magic, attributes, last, "horizon" if attributes & 64 else first_ms, *rest))
            at += 12 + size
    return found


@runner.case("old records: messages of magic 0 and 1 are compacted as in Apache Kafka")
def old_records(world):
    from harness.log_files import faults_in_files
    content, end = old_history(7, 60)
    with world.node("kafka", "old-source", world.port, **{"log.cleaner.enable": "false"}) as kafka:
        kafka.start()
        world.create(kafka, segment_ms="1000", delete_retention_ms="86400000")
        kafka.stop()
        source = kafka.data
    folder = source / f"{TOPIC}-0"
    for kind in ("index", "timeindex"):
        (folder / f"{0:020}.{kind}").unlink()
    for snapshot in folder.glob("*.snapshot"):
        snapshot.unlink()
    (folder / f"{0:020}.log").write_bytes(content)
    (source / ".kafka_cleanshutdown").unlink()
    left, headers = {}, {}
    for target in ("moldau", "kafka"):
        with world.node(target, f"old-{target}", world.port) as node:
            shutil.copytree(source, node.data)
            node.start()
            runner.equal(len(read(node)), end, f"records that {target} finds")
            clean_all(node)
            left[target] = [record for record in read(node) if record[0] < end]
            node.stop()
            headers[target] = [header for header in headers_in(node.data / f"{TOPIC}-0") if header[0] < end]
            if target == "moldau":
                runner.equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")
    runner.check(60 < len(left["kafka"]) <= 120, f"Apache Kafka leaves {len(left['kafka'])} records of 120 keys")
    runner.equal(left["moldau"], left["kafka"], "the remaining records")
    runner.equal(headers["moldau"], headers["kafka"], "the headers of their batches")


@runner.case("group offsets: compaction of __consumer_offsets and SIGKILL lose no group's offset")
def group_offsets(world):
    from confluent_kafka import Consumer, TopicPartition
    from harness.log_files import faults_in_files
    with world.node("moldau", "groups", world.port, **{"offsets.topic.num.partitions": "1", "offsets.topic.segment.bytes": "1048576"}) as node:
        node.start()
        world.create(node)
        groups = [Consumer({"bootstrap.servers": node.bootstrap, "group.id": f"group-{n}", "log_level": 0}) for n in range(5)]
        committed = {}
        for n in range(2_000):
            groups[n % 5].commit(offsets=[TopicPartition(TOPIC, 0, n, metadata=f"{n}:" + "m" * 2_000)], asynchronous=False)
            committed[n % 5] = n
        for group in groups:
            group.close()
        folder = node.data / "__consumer_offsets-0"
        active = max(int(file.stem) for file in folder.glob("*.log"))
        runner.eventually(lambda: cleaned_up_to(node, "__consumer_offsets") >= active, f"__consumer_offsets is clean up to offset {active}")
        size = sum(file.stat().st_size for file in folder.glob("*.log"))
        runner.check(size < 1_200_000, f"{size} bytes are left of 4 MB")
        node.kill()
        runner.equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")
        node.start()
        for n, offset in committed.items():
            consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": f"group-{n}", "log_level": 0})
            [found] = consumer.committed([TopicPartition(TOPIC, 0)], timeout=20)
            consumer.close()
            runner.equal((found.offset, found.metadata.split(":")[0]), (offset, str(offset)), f"the offset of group-{n}")
        runner.check("moldau_log_dirty_ratio" in node.http("/metrics"), "the metrics tell how dirty a compacted log is")
        node.stop()


class Writer(threading.Thread):
    """Writes numbered values to random keys until `stopped` is set, and remembers the last acknowledged offset and value of each key."""

    def __init__(self, node, first_number):
        super().__init__(daemon=True)
        from confluent_kafka import Producer
        self.producer = Producer({"bootstrap.servers": node.bootstrap, "acks": "all", "enable.idempotence": True, "linger.ms": 2,
                                  "compression.type": "lz4", "log_level": 0, "message.timeout.ms": 20_000})
        self.number, self.stopped, self.acknowledged = first_number, False, {}

    def run(self):
        from confluent_kafka import KafkaException
        while not self.stopped:
            key, self.number = b"key-%d" % random.randrange(300), self.number + 1
            try:
                self.producer.produce(TOPIC, key=key, value=b"%d:" % self.number + b"x" * random.randrange(800), on_delivery=self.delivered)
            except (BufferError, KafkaException):
                self.producer.poll(0.05)
            self.producer.poll(0)

    def delivered(self, error, message):
        if error is None:
            self.acknowledged[message.key()] = max(self.acknowledged.get(message.key(), (-1, b"")), (message.offset(), message.value()))


def rounds_of_compaction(node):
    """Counts the compactions of the topic that the node's log mentions, over all its starts."""
    return node.log_file.read_text().count(f"{TOPIC}-0: compacted offsets")


@runner.case("SIGKILL while compacting: the last acknowledged value of every key survives")
def killed_while_cleaning(world):
    from harness.log_files import faults_in_files
    acknowledged, number = {}, 0
    node = world.node("moldau", "killed", world.port, **{"log.cleaner.backoff.ms": "1"})
    with node:
        node.start()
        world.create(node, internal_segment_bytes="60000", file_delete_delay_ms="100")
        for round_number in range(world.given.rounds):
            writer = Writer(node, number)
            writer.start()
            cleaned = rounds_of_compaction(node)
            # A kill before the first compaction would test nothing, so wait for one, however slow the machine.
            runner.eventually(lambda: rounds_of_compaction(node) > cleaned, f"round {round_number}: a round of compaction")
            time.sleep(random.uniform(0.2, 0.9))
            node.kill()
            writer.stopped = True
            writer.join()
            number = writer.number
            for key, last in writer.acknowledged.items():
                acknowledged[key] = max(acknowledged.get(key, (-1, b"")), last)
            node.start()
            newest = {}
            previous = -1
            for offset, key, value in read(node):
                runner.check(offset > previous, f"round {round_number}: offset {offset} comes after {previous}")
                previous, newest[key] = offset, (offset, value)
            for key, (offset, value) in acknowledged.items():
                runner.check(key in newest and newest[key][0] >= offset, f"round {round_number}: {key} at offset {offset} was acknowledged and is lost")
                runner.check(newest[key][0] > offset or newest[key][1] == value, f"round {round_number}: another value of {key} at offset {offset}")
        active = max(int(file.stem) for file in (node.data / f"{TOPIC}-0").glob("*.log"))
        runner.eventually(lambda: cleaned_up_to(node) >= active, f"everything below the active segment {active} is clean")
        node.stop()
        runner.equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")


if __name__ == "__main__":
    suite.main("compaction", World, __doc__, port=30300, options={"--rounds": {"type": int, "default": 15, "help": "kills"}})
