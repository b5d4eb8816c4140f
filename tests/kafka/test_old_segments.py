"""Segments in formats that current Kafka versions no longer write: magic 0 and 1, and offsets that overflow the
index.

Apache Kafka creates the directory, and the test replaces the segments of two topics. Apache Kafka and the node
under test then each open a copy. Both must return the same records and timestamp lookups, and leave the same
files after a clean shutdown.
"""
import json
import shutil
import tarfile

from confluent_kafka import Consumer, TopicPartition

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.legacy_messages import EPOCH_MS, message, wrapper
from tests.harness.node import DATA, Node
from tests.harness.reading import with_retries

VECTORS = DATA / "vectors" / "kafka-4.4.0.tar.xz"
# Cases of batches.jsonl that Kafka can read. Each goes to its own partition.
VECTOR_CASES = ("v0-none", "v0-gzip", "v0-snappy", "v0-lz4", "v1-none", "v1-gzip", "v1-snappy", "v1-lz4", "v1-append", "v1-gzip-append", "v1-gap",
                "mixed-magic", "v0-tail", "v0-gzip-wrapper", "v1-gzip-wrapper", "v1-inner-append-time")
FAR = 1 << 31
SEGMENT = "00000000000000000000"


def wrapped(magic, offsets):
    return wrapper(magic, [(offset, None, b"inner %d" % offset) for offset in offsets])


def long_history():
    """Returns messages of magic 0, then 1, plain and compressed, with a gap as after compaction. There are enough of them for index entries."""
    parts, offset = [], 0
    for magic in (0, 1):
        for iteration in range(120):
            parts.append(message(magic, offset, None, b"plain %d " % offset + b"x" * 300))
            count = 2 + iteration % 5
            parts.append(wrapped(magic, list(range(offset + 1, offset + 1 + count))))
            offset += 1 + count + (7 if iteration == 60 else 0)
    return b"".join(parts)


def overflowing():
    return b"".join(message(1, o, None, b"at %d" % o, EPOCH_MS + i) for i, o in enumerate((0, 5, FAR - 1, FAR, FAR + 9))) \
        + wrapped(1, [2 * FAR + 3, 2 * FAR + 4])


def vector_bytes():
    with tarfile.open(VECTORS) as archive:
        name = next(n for n in archive.getnames() if n.endswith("batches.jsonl"))
        lines = (json.loads(line) for line in archive.extractfile(name))
        found = {line["case"]: bytes.fromhex(line["hex"]) for line in lines if line.get("case") in VECTOR_CASES}
    return [found[name] for name in VECTOR_CASES]


def seen_by_clients(node, topics):
    """Returns all records, offsets by time, and start and end offsets of these {topic: number of partitions}."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "reader", "enable.auto.commit": False, "log_level": 0,
                         "enable.partition.eof": True, "check.crcs": True})
    times = [EPOCH_MS - 1, *(EPOCH_MS + n for n in (0, 1, 2, 3, 5, 9, 10, 100, 500, 777, 1000, 1200, 5000))]
    topic_partitions = [(topic, p) for topic, partitions in topics.items() for p in range(partitions)]
    seen = {tp: {"by time": [], "records": []} for tp in topic_partitions}
    for tp in topic_partitions:
        seen[tp]["start"], seen[tp]["end"] = with_retries(lambda tp=tp: consumer.get_watermark_offsets(TopicPartition(*tp), timeout=TIMEOUT))
    for t in times:
        for found in with_retries(lambda t=t: consumer.offsets_for_times([TopicPartition(*tp, t) for tp in topic_partitions], timeout=TIMEOUT)):
            check(not found.error, f"{found.topic}-{found.partition}: {found.error}")
            seen[found.topic, found.partition]["by time"].append(found.offset)
    consumer.assign([TopicPartition(*tp, seen[tp]["start"]) for tp in topic_partitions])
    unread = set(topic_partitions)
    while unread:
        polled = consumer.poll(TIMEOUT)
        check(polled is not None, f"cannot read {unread} to the end")
        tp = polled.topic(), polled.partition()
        if polled.error() and polled.error().name() == "_PARTITION_EOF":
            unread.discard(tp)
            continue
        check(not polled.error(), f"{tp}: {polled.error()}")
        seen[tp]["records"].append((polled.offset(), polled.timestamp(), polled.key(), polled.value()))
    consumer.close()
    return seen


def files_of(data, topics):
    """Returns the content of the logs and indexes."""
    return {str(f.relative_to(data)): f.read_bytes() for topic, partitions in topics.items() for p in range(partitions)
            for f in sorted((data / f"{topic}-{p}").iterdir()) if f.suffix in (".log", ".index", ".timeindex")}


def compare_on(world, had_clean_shutdown):
    topics = {"old": len(VECTOR_CASES) + 1, "far": 1}
    source = world.directory / "old-source"
    with Node("kafka", source, world.port) as kafka:
        kafka.start()
        for topic, partitions in topics.items():
            world.tools.run("kafka-topics", "--bootstrap-server", kafka.bootstrap, "--create", "--topic", topic, "--partitions", str(partitions),
                            "--config", "retention.ms=-1", "--config", "index.interval.bytes=1000").ok()
        kafka.stop()
    contents = {f"old-{p}": content for p, content in enumerate([*vector_bytes(), long_history()])} | {"far-0": overflowing()}
    for name, content in contents.items():
        directory = source / "data" / name
        for kind in ("index", "timeindex"):
            (directory / f"{SEGMENT}.{kind}").unlink()
        for snapshot in directory.glob("*.snapshot"):
            snapshot.unlink()
        (directory / f"{SEGMENT}.log").write_bytes(content)
    if not had_clean_shutdown:
        (source / "data" / ".kafka_cleanshutdown").unlink()

    seen, files = {}, {}
    for target in ("kafka", world.target):
        directory = world.directory / f"old-{target}"
        shutil.copytree(source / "data", directory / "data")
        with Node(target, directory, world.port, shards=world.shards if target == "moldau" else None) as node:
            node.start()
            seen[target] = seen_by_clients(node, topics)
            node.stop()
        files[target] = files_of(directory / "data", topics)
    check(sum(len(s["records"]) for s in seen["kafka"].values()) > 1000, "Apache Kafka returned too few records")
    for name, expected in seen["kafka"].items():
        for field, value in expected.items():
            equal(seen[world.target][name][field], value, f"{name}: {field}")
    equal(sorted(files[world.target]), sorted(files["kafka"]), "the files after a clean shutdown")
    for name, content in files["kafka"].items():
        check(files[world.target][name] == content, f"{name} differs: {files[world.target][name].hex()[:200]} where Kafka has {content.hex()[:200]}")


def test_recovered(world):
    """Segments with magic 0 and 1 and with index offset overflow are recovered after SIGKILL."""
    compare_on(world, had_clean_shutdown=False)


def test_without_indexes(world):
    """The same segments are read without indexes after a clean shutdown."""
    compare_on(world, had_clean_shutdown=True)
