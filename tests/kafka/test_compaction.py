"""Moldau and Apache Kafka compact the same records with the same settings, and must keep the same ones."""
import gzip
import random
import shutil
import struct
import time

from confluent_kafka import Producer

from tests.faults.test_compaction import TOPIC, cleaned_up_to, create, eager_node, read
from tests.harness import legacy_messages
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.log_files import faults_in_files


def produce(node, records, **settings):
    """Writes (key, value, codec) tuples in order, with one producer for each codec."""
    failed = []
    producers = {}
    last = None
    for key, value, codec in records:
        if codec not in producers:
            producers[codec] = Producer({"bootstrap.servers": node.bootstrap, "compression.type": codec, "linger.ms": 5, "acks": "all",
                                         "enable.idempotence": True, "partitioner": "murmur2_random", **settings})
        if last is not None and last is not producers[codec]:
            last.flush(TIMEOUT)
        last = producers[codec]
        while True:
            try:
                last.produce(TOPIC, key=key, value=value, timestamp=1_750_000_000_000, on_delivery=lambda e, m: e and failed.append(e))
                break
            except BufferError:
                last.poll(0.1)
        last.poll(0)
    for producer in producers.values():
        producer.flush(TIMEOUT)
    equal(failed, [], "records that were refused")


def end_segment(node):
    """Writes a record that starts a new segment, so that everything before it can be compacted. Returns its offset."""
    time.sleep(1.5)
    told = []
    producer = Producer({"bootstrap.servers": node.bootstrap, "acks": "all"})
    producer.produce(TOPIC, key=b"end", value=b"", on_delivery=lambda e, m: told.append(m.offset()))
    producer.flush(TIMEOUT)
    return told[0]


def clean_all(node):
    end = end_segment(node)
    eventually(lambda: cleaned_up_to(node) >= end, f"{node.target} has cleaned up to offset {end}")
    return end


def keyed_records(seed, count, keys):
    """Yields records of which later ones supersede most, some by tombstones."""
    dice = random.Random(seed)
    for n in range(count):
        key = b"key-%d" % dice.randrange(keys)
        value = None if dice.random() < 0.1 else b"value-%d-" % n + bytes(dice.choices(b"abcdefgh", k=dice.randrange(600)))
        yield key, value, ("none", "gzip", "snappy", "lz4", "zstd")[n * 5 // count]


def test_beside_kafka(world):
    """Moldau and Apache Kafka keep the same records, and compact each other's directory further."""
    left = {}
    settings = {"segment_bytes": "1048576", "segment_ms": "1000"}
    for target in ("moldau", "kafka"):
        with eager_node(world, target, target) as node:
            node.start()
            create(world, node, **settings)
            produce(node, keyed_records(1, 15_000, 2_000))
            end = clean_all(node)
            left[target] = [record for record in read(node) if record[0] < end]
            check(len(left[target]) <= 2_000, f"{len(left[target])} records of 2000 keys are left on {target}")
            node.stop()
            if target == "moldau":
                equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")
    equal(left["moldau"], left["kafka"], "the remaining records")

    # Apache Kafka continues in Moldau's directory, then Moldau continues in the same one.
    state = {key: value for _, key, value in left["moldau"]}
    for turn, target in enumerate(("kafka", "moldau")):
        with eager_node(world, target, "moldau") as node:
            node.start()
            before = read(node)
            equal({key: value for _, key, value in before if key != b"end"}, state, f"values that {target} reads in the other's directory")
            records = list(keyed_records(2 + turn, 3_000, 500))
            produce(node, records)
            end = clean_all(node)
            state.update({key: value for key, value, _ in records})
            after = [record for record in read(node) if record[0] < end]
            equal({key: value for _, key, value in after if key != b"end"}, state, f"the values after {target} cleaned further")
            equal(len({key for _, key, _ in after}), len(after), f"keys that {target} left once only")
            node.stop()
            # Apache Kafka 4.4.0 stops without trimming its newest indexes, and kafka-dump-log then fails on them.
            if target == "moldau":
                equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")


def old_history(seed, keys):
    """Returns a segment with messages of magic 0, then 1, plain and compressed, with `keys` keys each, and the segment's end offset."""
    dice, parts, offset = random.Random(seed), [], 0

    def keyed():
        return b"key-%d-%d" % (magic, dice.randrange(keys)), None if dice.random() < 0.1 else b"value-%d" % offset

    for magic in (0, 1):
        for _ in range(150):
            parts.append(legacy_messages.message(magic, offset, *keyed()))
            offset += 1
            count = dice.randrange(1, 6)
            inner = b"".join(legacy_messages.message(magic, n if magic else offset + n, *keyed()) for n in range(count))
            offset += count
            parts.append(legacy_messages.message(magic, offset - 1, None, gzip.compress(inner, mtime=0), attributes=1))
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


def test_old_records(world):
    """Messages of magic 0 and 1 are compacted as in Apache Kafka."""
    content, end = old_history(7, 60)
    with eager_node(world, "kafka", "old-source", **{"log.cleaner.enable": "false"}) as kafka:
        kafka.start()
        create(world, kafka, segment_ms="1000", delete_retention_ms="86400000")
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
        with eager_node(world, target, f"old-{target}") as node:
            shutil.copytree(source, node.data)
            node.start()
            equal(len(read(node)), end, f"records that {target} finds")
            clean_all(node)
            left[target] = [record for record in read(node) if record[0] < end]
            node.stop()
            headers[target] = [header for header in headers_in(node.data / f"{TOPIC}-0") if header[0] < end]
            if target == "moldau":
                equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")
    check(60 < len(left["kafka"]) <= 120, f"Apache Kafka leaves {len(left['kafka'])} records of 120 keys")
    equal(left["moldau"], left["kafka"], "the remaining records")
    equal(headers["moldau"], headers["kafka"], "the headers of their batches")
