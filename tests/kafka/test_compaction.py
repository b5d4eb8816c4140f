"""Moldau and Apache Kafka compact the same records with the same configs, and must retain the same records."""
import gzip
import random
import shutil
import struct
import time

from confluent_kafka import Producer

from tests.faults.test_compaction import TOPIC, cleaned_up_to, create, eager_node, read
from tests.harness import legacy_messages
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.log_files import dump_log_errors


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
    equal(failed, [], "rejected records")


def roll_segment(node):
    """Writes a record that starts a new segment, so that everything before it can be compacted. Returns its offset."""
    time.sleep(1.5)
    offsets = []
    producer = Producer({"bootstrap.servers": node.bootstrap, "acks": "all"})
    producer.produce(TOPIC, key=b"end", value=b"", on_delivery=lambda e, m: offsets.append(m.offset()))
    producer.flush(TIMEOUT)
    return offsets[0]


def clean_all(node):
    end = roll_segment(node)
    eventually(lambda: cleaned_up_to(node) >= end, f"{node.target} has cleaned up to offset {end}")
    return end


def keyed_records(seed, count, keys):
    """Yields keyed records, most of which are later overwritten or deleted by tombstones."""
    rng = random.Random(seed)
    for n in range(count):
        key = b"key-%d" % rng.randrange(keys)
        value = None if rng.random() < 0.1 else b"value-%d-" % n + bytes(rng.choices(b"abcdefgh", k=rng.randrange(600)))
        yield key, value, ("none", "gzip", "snappy", "lz4", "zstd")[n * 5 // count]


def test_compaction_matches_kafka(world):
    """Moldau and Apache Kafka retain the same records, and each can continue compacting the other's directory."""
    retained = {}
    settings = {"segment_bytes": "1048576", "segment_ms": "1000"}
    for target in ("moldau", "kafka"):
        with eager_node(world, target, target) as node:
            node.start()
            create(world, node, **settings)
            produce(node, keyed_records(1, 15_000, 2_000))
            end = clean_all(node)
            retained[target] = [record for record in read(node) if record[0] < end]
            check(len(retained[target]) <= 2_000, f"{len(retained[target])} records of 2000 keys are left on {target}")
            node.stop()
            if target == "moldau":
                equal(dump_log_errors(world.tools, node.data), [], "errors that kafka-dump-log found in the files")
    equal(retained["moldau"], retained["kafka"], "the remaining records")

    # Apache Kafka continues on Moldau's directory, then Moldau takes it over again.
    state = {key: value for _, key, value in retained["moldau"]}
    for round_number, target in enumerate(("kafka", "moldau")):
        with eager_node(world, target, "moldau") as node:
            node.start()
            before = read(node)
            equal({key: value for _, key, value in before if key != b"end"}, state, f"values that {target} reads in the other's directory")
            records = list(keyed_records(2 + round_number, 3_000, 500))
            produce(node, records)
            end = clean_all(node)
            state.update({key: value for key, value, _ in records})
            after = [record for record in read(node) if record[0] < end]
            equal({key: value for _, key, value in after if key != b"end"}, state, f"the values after {target} cleaned further")
            equal(len({key for _, key, _ in after}), len(after), f"distinct keys after {target} compacted")
            node.stop()
            # Apache Kafka 4.4.0 stops without trimming its newest indexes, and kafka-dump-log then fails on them.
            if target == "moldau":
                equal(dump_log_errors(world.tools, node.data), [], "errors that kafka-dump-log found in the files")


def legacy_segment(seed, keys):
    """Returns a segment with messages of magic 0, then 1, plain and compressed, with `keys` keys each, and the segment's end offset."""
    rng, parts, offset = random.Random(seed), [], 0

    def keyed():
        return b"key-%d-%d" % (magic, rng.randrange(keys)), None if rng.random() < 0.1 else b"value-%d" % offset

    for magic in (0, 1):
        for _ in range(150):
            parts.append(legacy_messages.message(magic, offset, *keyed()))
            offset += 1
            count = rng.randrange(1, 6)
            inner = b"".join(legacy_messages.message(magic, n if magic else offset + n, *keyed()) for n in range(count))
            offset += count
            parts.append(legacy_messages.message(magic, offset - 1, None, gzip.compress(inner, mtime=0), attributes=1))
    return b"".join(parts), offset


def headers_in(directory):
    """Returns the batch headers in a partition's segments, omitting lengths, checksums and delete horizon values."""
    found = []
    for file in sorted(directory.glob("*.log")):
        content, position = file.read_bytes(), 0
        while position + 61 <= len(content):
            base, size, epoch, magic, _, attributes, last, first_ms, *rest = struct.unpack_from(">qiibIhiqqqhii", content, position)
            found.append((base, epoch, magic, attributes, last, "horizon" if attributes & 64 else first_ms, *rest))
            position += 12 + size
    return found


def test_old_records(world):
    """Messages of magic 0 and 1 are compacted as in Apache Kafka."""
    content, end = legacy_segment(7, 60)
    with eager_node(world, "kafka", "old-source", **{"log.cleaner.enable": "false"}) as kafka:
        kafka.start()
        create(world, kafka, segment_ms="1000", delete_retention_ms="86400000")
        kafka.stop()
        source = kafka.data
    directory = source / f"{TOPIC}-0"
    for kind in ("index", "timeindex"):
        (directory / f"{0:020}.{kind}").unlink()
    for snapshot in directory.glob("*.snapshot"):
        snapshot.unlink()
    (directory / f"{0:020}.log").write_bytes(content)
    (source / ".kafka_cleanshutdown").unlink()
    retained, headers = {}, {}
    for target in ("moldau", "kafka"):
        with eager_node(world, target, f"old-{target}") as node:
            shutil.copytree(source, node.data)
            node.start()
            equal(len(read(node)), end, f"records that {target} finds")
            clean_all(node)
            retained[target] = [record for record in read(node) if record[0] < end]
            node.stop()
            headers[target] = [header for header in headers_in(node.data / f"{TOPIC}-0") if header[0] < end]
            if target == "moldau":
                equal(dump_log_errors(world.tools, node.data), [], "errors that kafka-dump-log found in the files")
    check(60 < len(retained["kafka"]) <= 120, f"Apache Kafka leaves {len(retained['kafka'])} records of 120 keys")
    equal(retained["moldau"], retained["kafka"], "the remaining records")
    equal(headers["moldau"], headers["kafka"], "the batch headers")
