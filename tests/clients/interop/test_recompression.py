"""Topics whose compression.type makes the broker recompress batches, also with compression levels and LogAppendTime."""
import re
import time

from tests.harness.checks import check, equal
from tests.harness.clients import ALL_CODECS, Record

# Small edge-case records, plus enough data that the node recompresses the batch on another thread.
RECORDS = [Record(b"key", b"value", [("header", b"1"), ("none", None)], 0), Record(None, b"", [], 0), Record(b"", None, [], 0),
           *(Record(b"%d" % n, b"some text that compresses, number %d " % n * 400, [], 0) for n in range(40))]
TOPIC_CODECS = {"uncompressed": {}, "gzip": {"compression_gzip_level": 9}, "snappy": {}, "lz4": {"compression_lz4_level": 17},
                "zstd": {"compression_zstd_level": 6}}


def contents(records):
    return [(r.key, r.value, [(k, v) for k, v in r.headers]) for r in records]


def codecs_in_log(world, topic):
    output = world.tools.run("kafka-dump-log", "--files", world.node.data / f"{topic}-0" / ("0" * 20 + ".log")).ok()
    check("isvalid: true" in output and "isvalid: false" not in output, output)
    return set(re.findall(r"compresscodec: (\w+)", output))


def test_every_codec_pair(world):
    """Batches in any codec are stored in the topic's codec, and every client can read them."""
    writer = world.client("librdkafka")
    for topic_codec, levels in TOPIC_CODECS.items():
        topic = f"kept-{topic_codec}"
        world.create(topic, 1, compression_type=topic_codec, **levels)
        for i, codec in enumerate(ALL_CODECS):
            positions = writer.produce(world.bootstrap, topic, RECORDS, codec, idempotent=i % 2 == 0)
            equal(sorted(positions), [(0, i * len(RECORDS) + n) for n in range(len(RECORDS))], f"{codec} to {topic_codec}: partitions and offsets")
        count = len(ALL_CODECS) * len(RECORDS)
        for reader in world.clients:
            if topic_codec in reader.codecs or topic_codec == "uncompressed":
                consumed = reader.consume(world.bootstrap, topic, count)
                equal([r.offset for r in consumed], list(range(count)), f"stored as {topic_codec}, {reader.name} read: offsets")
                equal(contents(consumed), contents(RECORDS) * len(ALL_CODECS), f"stored as {topic_codec}, {reader.name} read")
        equal(codecs_in_log(world, topic), {"none" if topic_codec == "uncompressed" else topic_codec}, f"codecs in the log of {topic}")


def test_append_time(world):
    """With LogAppendTime, every record's timestamp is the append time."""
    for topic_codec in ("producer", "lz4", "uncompressed"):
        topic = f"appended-{topic_codec}"
        world.create(topic, 1, compression_type=topic_codec, message_timestamp_type="LogAppendTime")
        for codec in ("none", "zstd"):
            start_ms = int(time.time() * 1000)
            records = [Record(r.key, r.value, r.headers, 0, timestamp=start_ms - 86_400_000) for r in RECORDS]
            world.client("librdkafka").produce(world.bootstrap, topic, records, codec)
            end_ms = int(time.time() * 1000)
        consumed = world.client("kafka-python").consume(world.bootstrap, topic, 2 * len(RECORDS))
        equal(contents(consumed), contents(RECORDS) * 2, topic)
        timestamps = [r.timestamp for r in consumed[len(RECORDS):]]
        check(all(start_ms <= t <= end_ms for t in timestamps), f"{topic}: timestamps {min(timestamps)} to {max(timestamps)}, appended between {start_ms} and {end_ms}")
