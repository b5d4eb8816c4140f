"""Segments in formats that current Kafka versions no longer write: messages of magic 0 and 1, and offsets too far apart for an index.

Apache Kafka creates the directory, and the test replaces the segments of two topics. Then Apache Kafka and the tested node each open a copy. Both must
return the same records and offsets by time, and leave the same files after a clean stop.
"""
import json
import shutil
import tarfile

from confluent_kafka import Consumer, TopicPartition

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.legacy_messages import EPOCH_MS, message, wrapper
from tests.harness.node import DATA, Node
from tests.harness.reading import asked

VECTORS = DATA / "vectors" / "kafka-4.4.0.tar.xz"
# Cases of batches.jsonl that Kafka can read. Each goes to its own partition.
TAKEN = ("v0-none", "v0-gzip", "v0-snappy", "v0-lz4", "v1-none", "v1-gzip", "v1-snappy", "v1-lz4", "v1-append", "v1-gzip-append", "v1-gap",
         "mixed-magic", "v0-tail", "v0-gzip-wrapper", "v1-gzip-wrapper", "v1-inner-append-time")
FAR = 1 << 31
SEGMENT = "00000000000000000000"


def wrapped(magic, offsets):
    return wrapper(magic, [(offset, None, b"inner %d" % offset) for offset in offsets])


def long_history():
    """Returns messages of magic 0, then 1, plain and compressed, with a gap as after compaction. There are enough of them for index entries."""
    parts, offset = [], 0
    for magic in (0, 1):
        for turn in range(120):
            parts.append(message(magic, offset, None, b"plain %d " % offset + b"x" * 300))
            count = 2 + turn % 5
            parts.append(wrapped(magic, list(range(offset + 1, offset + 1 + count))))
            offset += 1 + count + (7 if turn == 60 else 0)
    return b"".join(parts)


def overflowing():
    return b"".join(message(1, o, None, b"at %d" % o, EPOCH_MS + i) for i, o in enumerate((0, 5, FAR - 1, FAR, FAR + 9))) \
        + wrapped(1, [2 * FAR + 3, 2 * FAR + 4])


def vector_bytes():
    with tarfile.open(VECTORS) as packed:
        name = next(n for n in packed.getnames() if n.endswith("batches.jsonl"))
        lines = (json.loads(line) for line in packed.extractfile(name))
        found = {line["case"]: bytes.fromhex(line["hex"]) for line in lines if line.get("case") in TAKEN}
    return [found[name] for name in TAKEN]


def seen_by_clients(node, topics):
    """Returns all records, offsets by time, and start and end offsets of these {topic: number of partitions}."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "reader", "enable.auto.commit": False, "log_level": 0,
                         "enable.partition.eof": True, "check.crcs": True})
    times = [EPOCH_MS - 1, *(EPOCH_MS + n for n in (0, 1, 2, 3, 5, 9, 10, 100, 500, 777, 1000, 1200, 5000))]
    places = [(topic, p) for topic, partitions in topics.items() for p in range(partitions)]
    seen = {place: {"by time": [], "records": []} for place in places}
    for place in places:
        seen[place]["start"], seen[place]["end"] = asked(lambda place=place: consumer.get_watermark_offsets(TopicPartition(*place), timeout=TIMEOUT))
    for t in times:
        for found in asked(lambda t=t: consumer.offsets_for_times([TopicPartition(*place, t) for place in places], timeout=TIMEOUT)):
            check(not found.error, f"{found.topic}-{found.partition}: {found.error}")
            seen[found.topic, found.partition]["by time"].append(found.offset)
    consumer.assign([TopicPartition(*place, seen[place]["start"]) for place in places])
    unread = set(places)
    while unread:
        got = consumer.poll(TIMEOUT)
        check(got is not None, f"cannot read {unread} to the end")
        place = got.topic(), got.partition()
        if got.error() and got.error().name() == "_PARTITION_EOF":
            unread.discard(place)
            continue
        check(not got.error(), f"{place}: {got.error()}")
        seen[place]["records"].append((got.offset(), got.timestamp(), got.key(), got.value()))
    consumer.close()
    return seen


def files_of(data, topics):
    """Returns the content of the logs and indexes."""
    return {str(f.relative_to(data)): f.read_bytes() for topic, partitions in topics.items() for p in range(partitions)
            for f in sorted((data / f"{topic}-{p}").iterdir()) if f.suffix in (".log", ".index", ".timeindex")}


def compare_on(world, was_stopped_in_order):
    topics = {"old": len(TAKEN) + 1, "far": 1}
    source = world.folder / "old-source"
    with Node("kafka", source, world.port) as kafka:
        kafka.start()
        for topic, partitions in topics.items():
            world.tools.run("kafka-topics", "--bootstrap-server", kafka.bootstrap, "--create", "--topic", topic, "--partitions", str(partitions),
                            "--config", "retention.ms=-1", "--config", "index.interval.bytes=1000").ok()
        kafka.stop()
    contents = {f"old-{p}": content for p, content in enumerate([*vector_bytes(), long_history()])} | {"far-0": overflowing()}
    for name, content in contents.items():
        folder = source / "data" / name
        for kind in ("index", "timeindex"):
            (folder / f"{SEGMENT}.{kind}").unlink()
        for snapshot in folder.glob("*.snapshot"):
            snapshot.unlink()
        (folder / f"{SEGMENT}.log").write_bytes(content)
    if not was_stopped_in_order:
        (source / "data" / ".kafka_cleanshutdown").unlink()

    seen, files = {}, {}
    for target in ("kafka", world.target):
        folder = world.folder / f"old-{target}"
        shutil.copytree(source / "data", folder / "data")
        with Node(target, folder, world.port, shards=world.shards if target == "moldau" else None) as node:
            node.start()
            seen[target] = seen_by_clients(node, topics)
            node.stop()
        files[target] = files_of(folder / "data", topics)
    check(sum(len(s["records"]) for s in seen["kafka"].values()) > 1000, "Apache Kafka shows hardly any records")
    for name, wanted in seen["kafka"].items():
        for what, value in wanted.items():
            equal(seen[world.target][name][what], value, f"{name}: {what}")
    equal(sorted(files[world.target]), sorted(files["kafka"]), "the files after a clean stop")
    for name, content in files["kafka"].items():
        check(files[world.target][name] == content, f"{name} differs: {files[world.target][name].hex()[:200]} where Kafka has {content.hex()[:200]}")


def test_recovered(world):
    """Magic 0 and 1 and distant offsets are recovered after SIGKILL."""
    compare_on(world, was_stopped_in_order=False)


def test_without_indexes(world):
    """The same segments are read without indexes after a clean stop."""
    compare_on(world, was_stopped_in_order=True)
