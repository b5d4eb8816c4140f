"""Moldau writes a directory and stops, cleanly or by SIGKILL. Apache Kafka opens it, reads everything and writes more. Then Moldau opens it
again. Topics, settings, records, producers and group offsets must stay the same."""
import random
import re
import subprocess

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.harness import apache_kafka
from tests.harness.captures import capture, unexpected
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import ALL_CODECS, Librdkafka, Record
from tests.harness.log_files import dump_log_errors
from tests.harness.node import Node, moldau_binary
from tests.harness.records import commit


def write(world, node, prefix):
    """Writes topics, records in every codec, and group offsets, through the node."""
    client = Librdkafka()

    def tool(*args):
        return world.tools.run(args[0], "--bootstrap-server", node.bootstrap, *args[1:]).ok()

    tool("kafka-topics", "--create", "--topic", f"{prefix}-segments", "--partitions", "2", "--config", "segment.bytes=1048576",
         "--config", "retention.ms=-1", "--config", "index.interval.bytes=500")
    tool("kafka-topics", "--create", "--topic", f"{prefix}-codecs", "--partitions", "3", "--config", "compression.type=producer")
    tool("kafka-topics", "--create", "--topic", f"{prefix}-deleted", "--partitions", "3")
    tool("kafka-topics", "--create", "--topic", f"{prefix}-empty", "--partitions", "1")
    for i, codec in enumerate(ALL_CODECS):
        client.produce(node.bootstrap, f"{prefix}-codecs",
                       [Record(None if n % 5 == 0 else b"key-%d" % n, None if n % 7 == 0 else b"value " * (n % 50), [("codec", codec.encode())])
                        for n in range(100)], codec=codec, idempotent=i % 2 == 0)
    client.produce(node.bootstrap, f"{prefix}-segments", [Record(b"%d" % n, random.randbytes(2000), partition=n % 2) for n in range(2500)], idempotent=True)
    client.produce(node.bootstrap, f"{prefix}-deleted", [Record(b"k", b"v")])
    write_transactions(node, prefix)
    tool("kafka-topics", "--delete", "--topic", f"{prefix}-deleted")
    tool("kafka-configs", "--alter", "--entity-type", "topics", "--entity-name", f"{prefix}-codecs", "--add-config", "retention.bytes=500000000")
    for n in range(20):
        consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": f"{prefix}-group-{n:02}"})
        commit(consumer, [TopicPartition(f"{prefix}-segments", p, n * 10 + p, metadata=f"note {n}") for p in (0, 1)])
        consumer.close()
    read = client.consume(node.bootstrap, f"{prefix}-codecs", 500, group=f"{prefix}-subscribed")
    equal(len(read), 500, "records consumed by the group")


def write_transactions(node, prefix):
    """Commits one transaction and aborts the next, reusing the transactional id from the previous node."""
    producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": f"{prefix}-producer"})
    producer.init_transactions(TIMEOUT)
    for end in (producer.commit_transaction, producer.abort_transaction):
        producer.begin_transaction()
        for n in range(10):
            producer.produce(f"{prefix}-codecs", b"in a transaction", str(n), partition=n % 3)
        # Flush first: ending a transaction before its first partition is added, while the previous transaction is still
        # completing, is a fatal error.
        producer.flush(TIMEOUT)
        end(TIMEOUT)


def add(world, node, prefix):
    """Adds records to another node's topics, and commits to its groups."""
    client = Librdkafka()
    client.produce(node.bootstrap, f"{prefix}-segments", [Record(b"more-%d" % n, b"x" * 500, partition=n % 2) for n in range(500)], codec="lz4",
                   idempotent=True)
    client.produce(node.bootstrap, f"{prefix}-codecs", [Record(b"more", b"v")])
    write_transactions(node, prefix)
    for n in range(0, 20, 3):
        consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": f"{prefix}-group-{n:02}"})
        commit(consumer, [TopicPartition(f"{prefix}-segments", 0, 1000 + n)])
        consumer.close()


def format_for(release, node):
    """Formats the node's directory as `moldau storage format` does for an older release of Apache Kafka."""
    node.properties_file.write_text("".join(f"{k}={v}\n" for k, v in node.properties.items()))
    subprocess.run([moldau_binary(), "storage", "format", "--standalone", "--cluster-id", apache_kafka.CLUSTER_ID, "--config",
                    node.properties_file, "--release-version", release], check=True)


def round_trip(world, end, version=None, asleep=False):
    """Moves a directory to this Apache Kafka version (by default, the latest) and back."""
    directory = world.directory / end

    def check_same(before, after, where):
        found = unexpected(before, after)
        check(not found, f"{len(found)} differences {where}:\n" + "\n".join(found[:40]))

    properties = {"moldau.partition.sleep.ms": "0"} if asleep else {}
    with Node(world.target, directory, world.port, properties, shards=world.shards) as node:
        if version:
            format_for(version, node)
        node.start()
        write(world, node, "first")
        original = capture(world, node)
        if asleep:
            eventually(lambda: node.metric("moldau_sleeping_partitions") == 6, "the partitions sleep")
            check(not (node.data / "first-empty-0").exists(), "the empty topic has a directory")
        getattr(node, end)()
        if end == "stop":
            equal(dump_log_errors(world.tools, node.data), [], "errors that kafka-dump-log found in the files")
    with Node("kafka", directory, world.port, version=version or apache_kafka.VERSION) as kafka:
        kafka.start()
        check_same(original, capture(world, kafka), "between the original node and Apache Kafka")
        add(world, kafka, "first")
        write(world, kafka, "second")
        from_kafka = capture(world, kafka)
        getattr(kafka, end)()
    with Node(world.target, directory, world.port, properties, shards=world.shards) as node:
        node.start()
        check_same(from_kafka, capture(world, node), "between Apache Kafka and the original node after the round trip")
        add(world, node, "second")
        after_return = capture(world, node)
        node.stop()
        node.start()
        check_same(after_return, capture(world, node), "after one more restart")


def test_stopped(world):
    """A round trip through Apache Kafka with clean shutdowns."""
    round_trip(world, "stop")


def test_killed_between(world):
    """A round trip through Apache Kafka with SIGKILL."""
    round_trip(world, "kill")


@pytest.mark.moldau_only("sleeping partitions")
@pytest.mark.parametrize("end", ["stop", "kill"])
def test_asleep(world, end):
    """Apache Kafka takes over sleeping logs and writes to them. Their summaries must not be believed afterward."""
    round_trip(world, end, asleep=True)


def test_older(world):
    """A round trip through Apache Kafka 4.3."""
    round_trip(world, "stop", version="4.3.1")


def test_formatted_by_kafka(world):
    """A directory formatted by kafka-storage is served, with or without a separate metadata.log.dir."""
    for name, has_metadata_dir in (("one", False), ("apart", True)):
        directory = world.directory / name
        overrides = {"log.dirs": f"{directory}/data,{directory}/data-2", "metadata.log.dir": f"{directory}/metadata"} if has_metadata_dir else {}
        with Node(world.target, directory, world.port, overrides, world.shards) as node:
            node.data.mkdir()
            node.properties_file.write_text("".join(f"{k}={v}\n" for k, v in node.properties.items()))
            apache_kafka.format_directory(node.properties_file, "--feature", "transaction.version=1")
            node.start()
            Librdkafka().produce(node.bootstrap, "t", [Record(b"k", b"v")])
            output = world.tools.run("kafka-features", "--bootstrap-server", node.bootstrap, "describe").ok()
            check(re.search(r"transaction.version\s.*FinalizedVersionLevel: 1\s", output), output)
            equal((directory / ("metadata" if has_metadata_dir else "data") / "__cluster_metadata-0").is_dir(), True, "the metadata log is in the expected directory")
            node.stop()
        with Node("kafka", directory, world.port, overrides) as kafka:
            kafka.start()
            equal([r.value for r in Librdkafka().consume(kafka.bootstrap, "t", 1)], [b"v"], "records that Apache Kafka reads")


def test_formatted_by_moldau(world):
    """Apache Kafka starts on directories formatted by `moldau storage format`."""
    directory = world.directory / "ours"
    overrides = {"log.dirs": f"{directory}/data,{directory}/data-2", "metadata.log.dir": f"{directory}/metadata"}
    with Node("kafka", directory, world.port, overrides) as kafka:
        kafka.properties_file.write_text("".join(f"{k}={v}\n" for k, v in kafka.properties.items()))
        subprocess.run([moldau_binary(), "storage", "format", "--standalone", "--cluster-id", apache_kafka.CLUSTER_ID, "--config", kafka.properties_file,
                        "--feature", "transaction.version=1"], check=True)
        kafka.start()
        Librdkafka().produce(kafka.bootstrap, "t", [Record(b"k", b"v")])
        output = world.tools.run("kafka-features", "--bootstrap-server", kafka.bootstrap, "describe").ok()
        for feature, level in (("transaction.version", "1"), ("group.version", "1"), ("metadata.version", "4.4-IV2"), ("kraft.version", "1")):
            check(re.search(rf"{feature}\s.*FinalizedVersionLevel: {level}\s", output), output)
        output = world.tools.run("kafka-cluster", "cluster-id", "--bootstrap-server", kafka.bootstrap).ok()
        check(apache_kafka.CLUSTER_ID in output, output)
