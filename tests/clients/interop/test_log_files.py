"""kafka-dump-log on the node's own files, and kafka-log-dirs."""
import json
import re

from confluent_kafka import Consumer, TopicPartition

from tests.harness.checks import check, equal
from tests.harness.clients import Record
from tests.harness.log_files import java_hash
from tests.harness.records import commit

START = 1_700_000_000_000
NAME = "00000000000000000000"


def test_dump_log(world):
    """kafka-dump-log prints the same output for an active segment as with Apache Kafka."""
    world.create("dumped", 1, retention_ms=-1, index_interval_bytes=100)
    client = world.client("librdkafka")
    for i, codec in enumerate(("none", "gzip", "snappy", "lz4", "zstd")):
        client.produce(world.bootstrap, "dumped", [Record(b"k%d" % i, b"v" * 50, [("h", b"1")], timestamp=START + i)], codec=codec)
    world.client("java").produce(world.bootstrap, "dumped", [Record(None, b"x", timestamp=START + 9), Record(b"", None, timestamp=START + 9)],
                                 idempotent=True)
    directory = world.node.data / "dumped-0"
    with world.transcript("dump_log") as t:
        # Size and CRC of a compressed batch depend on the client's codec.
        result = world.tools.run("kafka-dump-log", "--files", directory / f"{NAME}.log", "--print-data-log", "--deep-iteration")
        check(result.code == 0, result.err)
        output = re.sub(r"(crc|size|producerId|position|CreateTime): ?-?\d+", r"\1: N", result.out)
        t.note(output)


def test_decoded_logs(world):
    """kafka-dump-log decodes __consumer_offsets and the metadata log."""
    world.create("decoded", 1)
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "decoded-group"})
    commit(consumer, [TopicPartition("decoded", 0, 42, metadata="note")])
    consumer.close()
    partition = java_hash("decoded-group") % 50
    output = world.tools.run("kafka-dump-log", "--files", world.node.data / f"__consumer_offsets-{partition}" / f"{NAME}.log",
                             "--offsets-decoder").ok()
    payloads = [json.loads(line.split("payload: ", 1)[1]) for line in output.splitlines() if "payload: " in line and "decoded" in line]
    check(payloads, f"no committed offset for the group in partition {partition}:\n{output}")
    value = payloads[-1]["data"]
    equal((value["offset"], value["metadata"].rstrip("\0")), (42, "note"), f"the committed offset in {payloads[-1]}")

    output = world.tools.run("kafka-dump-log", "--files", world.node.data / "__cluster_metadata-0" / f"{NAME}.log",
                             "--cluster-metadata-decoder").ok()
    topics = [json.loads(line.split("payload: ", 1)[1]) for line in output.splitlines() if '"type":"TOPIC_RECORD"' in line]
    check("decoded" in [t["data"]["name"] for t in topics], "the topic's record is not in the metadata log")


def test_log_dirs(world):
    """kafka-log-dirs shows each partition with its size."""
    world.create("measured", 2)
    world.client("librdkafka").produce(world.bootstrap, "measured", [Record(None, b"x" * 1000, partition=1) for _ in range(5)])
    output = world.tool("kafka-log-dirs", "--describe", "--topic-list", "measured").ok()
    description = json.loads(next(line for line in output.splitlines() if line.startswith("{")))
    broker = description["brokers"][0]
    equal(broker["broker"], 1, "the broker")
    directory = broker["logDirs"][0]
    equal((directory["error"], directory["logDir"]), (None, str(world.node.data)), "the directory")
    sizes = {p["partition"]: p["size"] for p in directory["partitions"]}
    equal(sizes, {"measured-0": 0, "measured-1": (world.node.data / "measured-1" / f"{NAME}.log").stat().st_size}, "sizes")
