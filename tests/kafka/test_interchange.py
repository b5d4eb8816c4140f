#!/usr/bin/env python3
"""Moves log directories from Apache Kafka to Moldau and back. Clients must see the same data.

1. Moldau serves the directories in tests/vectors/logdirs, which Apache Kafka wrote, exactly as the capture beside them describes.
2. Moldau writes a directory and stops, cleanly or by SIGKILL. Apache Kafka opens it, reads everything and writes more. Then Moldau opens it again. Topics,
   settings, records, producers and group offsets must stay the same.
3. Moldau reads segments in old formats as Apache Kafka does (old_segments.py).

`--target kafka` uses Apache Kafka for both nodes, to check the test itself. Ends with `interchange: N passed, N failed`.
"""
import gzip
import json
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import runner, suite  # noqa: E402

LOGDIRS = pathlib.Path(__file__).resolve().parents[1] / "vectors" / "logdirs"
FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1"


class World(suite.World):
    def new_folder(self, name):
        return tempfile.mkdtemp(prefix=f"{name}-", dir=self.folder)

    def capture(self, node):
        return json.loads(self.tools.run("Capture", node.bootstrap).ok())


def at_time(milliseconds):
    """Returns environment variables that make a process's wall clock start at `milliseconds`. Its monotonic clock does not change."""
    started = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(milliseconds / 1000))
    return {"LD_PRELOAD": FAKETIME, "FAKETIME": f"@{started}", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "DONT_FAKE_MONOTONIC": "1"}


def serve_logdir(world, name):
    from harness.node import Node
    from interchange.comparison import unexpected
    told = json.loads(gzip.decompress((LOGDIRS / f"{name}.json.gz").read_bytes()))
    folder = world.new_folder(name)
    with tarfile.open(LOGDIRS / f"{name}.tar.gz") as packed:
        packed.extractall(folder, filter="data")
    properties = {k: str(v).replace(":21010", f":{world.port}").replace(":21011", f":{world.port + 1}")
                  for k, v in told["brokerProperties"].items() if k != "log.dirs"}
    if world.given.target == "moldau":
        properties.pop("authorizer.class.name", None)  # Moldau has no authorizer yet, and refuses to start with one
    # A JVM starts too slowly under libfaketime, so Apache Kafka passes this test only as long as retention keeps the directories' records.
    environment = at_time(told["capturedAtMs"]) if world.given.target == "moldau" else None
    with Node(world.given.target, folder, world.port, properties, world.shards, environment) as node:
        node.start()
        found = unexpected(told, world.capture(node))
        runner.check(not found, f"{len(found)} differences from what Apache Kafka showed:\n" + "\n".join(found[:40]))


def commit(consumer, offsets):
    """Commits as soon as the group's coordinator has loaded its state: it may have started a moment ago."""
    from confluent_kafka import KafkaError, KafkaException

    def is_committed():
        try:
            return consumer.commit(offsets=offsets, asynchronous=False)
        except KafkaException as error:
            if error.args[0].code() != KafkaError.COORDINATOR_LOAD_IN_PROGRESS:
                raise
    runner.eventually(is_committed, "the coordinator has loaded the group")


def write(world, node, prefix):
    """Writes topics, records in every codec, and group offsets, through the node."""
    from confluent_kafka import Consumer, TopicPartition
    from harness.clients import EVERY_CODEC, Librdkafka, Record
    client = Librdkafka()

    def tool(*args):
        return world.tools.run(args[0], "--bootstrap-server", node.bootstrap, *args[1:]).ok()

    tool("kafka-topics", "--create", "--topic", f"{prefix}-segments", "--partitions", "2", "--config", "segment.bytes=1048576",
         "--config", "retention.ms=-1", "--config", "index.interval.bytes=500")
    tool("kafka-topics", "--create", "--topic", f"{prefix}-codecs", "--partitions", "3", "--config", "compression.type=producer")
    tool("kafka-topics", "--create", "--topic", f"{prefix}-deleted", "--partitions", "3")
    tool("kafka-topics", "--create", "--topic", f"{prefix}-empty", "--partitions", "1")
    for i, codec in enumerate(EVERY_CODEC):
        client.produce(node.bootstrap, f"{prefix}-codecs",
                       [Record(None if n % 5 == 0 else b"key-%d" % n, None if n % 7 == 0 else b"value " * (n % 50), [("codec", codec.encode())])
                        for n in range(100)], codec=codec, idempotent=i % 2 == 0)
    client.produce(node.bootstrap, f"{prefix}-segments", [Record(b"%d" % n, os.urandom(2000), partition=n % 2) for n in range(2500)], idempotent=True)
    client.produce(node.bootstrap, f"{prefix}-deleted", [Record(b"k", b"v")])
    write_transactions(node, prefix)
    tool("kafka-topics", "--delete", "--topic", f"{prefix}-deleted")
    tool("kafka-configs", "--alter", "--entity-type", "topics", "--entity-name", f"{prefix}-codecs", "--add-config", "retention.bytes=500000000")
    for n in range(20):
        consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": f"{prefix}-group-{n:02}"})
        commit(consumer, [TopicPartition(f"{prefix}-segments", p, n * 10 + p, metadata=f"note {n}") for p in (0, 1)])
        consumer.close()
    read = client.consume(node.bootstrap, f"{prefix}-codecs", 500, group=f"{prefix}-subscribed")
    runner.equal(len(read), 500, "records that a group read")


def write_transactions(node, prefix):
    """Commits a transaction and aborts the next one, with the producer that did so on the node before."""
    from confluent_kafka import Producer
    producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": f"{prefix}-producer"})
    producer.init_transactions(30)
    for end in (producer.commit_transaction, producer.abort_transaction):
        producer.begin_transaction()
        for n in range(10):
            producer.produce(f"{prefix}-codecs", b"in a transaction", str(n), partition=n % 3)
        # A transaction that ends before its first partition is added, while the last one is still being completed, is a fatal error.
        producer.flush(30)
        end(30)


def add(world, node, prefix):
    """Adds records to another node's topics, and commits to its groups."""
    from confluent_kafka import Consumer, TopicPartition
    from harness.clients import Librdkafka, Record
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
    from harness import apache_kafka
    from harness.node import moldau_binary
    node.properties_file.write_text("".join(f"{k}={v}\n" for k, v in node.properties.items()))
    subprocess.run([moldau_binary(), "storage", "format", "--standalone", "--cluster-id", apache_kafka.CLUSTER_ID, "--config",
                    node.properties_file, "--release-version", release], check=True)


def round_trip(world, end, version=None):
    """Goes to Apache Kafka of this version and back; without one, to the newest."""
    from harness import apache_kafka
    from harness.log_files import faults_in_files
    from harness.node import Node
    from interchange.comparison import unexpected
    folder = world.new_folder(end)

    def same(before, after, where):
        found = unexpected(before, after)
        runner.check(not found, f"{len(found)} differences {where}:\n" + "\n".join(found[:40]))

    with Node(world.given.target, folder, world.port, shards=world.shards) as node:
        if version:
            format_for(version, node)
        node.start()
        write(world, node, "first")
        mine = world.capture(node)
        getattr(node, end)()
        if end == "stop":
            runner.equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")
    with Node("kafka", folder, world.port, version=version or apache_kafka.VERSION) as kafka:
        kafka.start()
        same(mine, world.capture(kafka), "between what the writer and Apache Kafka show")
        add(world, kafka, "first")
        write(world, kafka, "second")
        kafkas = world.capture(kafka)
        getattr(kafka, end)()
    with Node(world.given.target, folder, world.port, shards=world.shards) as node:
        node.start()
        same(kafkas, world.capture(node), "between what Apache Kafka showed and what the writer shows on its return")
        add(world, node, "second")
        again = world.capture(node)
        node.stop()
        node.start()
        same(again, world.capture(node), "after one more restart")


@runner.case("logdirs: a directory of Apache Kafka is served unchanged after a clean stop")
def clean(world):
    serve_logdir(world, "clean")


@runner.case("logdirs: a directory of Apache Kafka is served unchanged after SIGKILL")
def killed(world):
    serve_logdir(world, "killed")


@runner.case("logdirs: a damaged directory is recovered like Apache Kafka recovers it")
def damaged(world):
    serve_logdir(world, "damaged")


@runner.case("round trip: to Apache Kafka and back after clean stops")
def stopped(world):
    round_trip(world, "stop")


@runner.case("round trip: to Apache Kafka and back after SIGKILL")
def killed_between(world):
    round_trip(world, "kill")


@runner.case("round trip: to Apache Kafka 4.3 and back")
def older(world):
    round_trip(world, "stop", version="4.3.1")


@runner.case("formatted: a directory that kafka-storage formatted is served, also with a separate metadata directory")
def prepared(world):
    from harness import apache_kafka
    from harness.clients import Librdkafka, Record
    from harness.node import Node
    for name, apart in (("one", False), ("apart", True)):
        folder = pathlib.Path(world.new_folder(name))
        more = {"log.dirs": f"{folder}/data,{folder}/data-2", "metadata.log.dir": f"{folder}/metadata"} if apart else {}
        with Node(world.given.target, folder, world.port, more, world.shards) as node:
            node.data.mkdir()
            node.properties_file.write_text("".join(f"{k}={v}\n" for k, v in node.properties.items()))
            apache_kafka.format_directory(node.properties_file, "--feature", "transaction.version=1")
            node.start()
            Librdkafka().produce(node.bootstrap, "t", [Record(b"k", b"v")])
            said = world.tools.run("kafka-features", "--bootstrap-server", node.bootstrap, "describe").ok()
            runner.check(re.search(r"transaction.version\s.*FinalizedVersionLevel: 1\s", said), said)
            runner.equal((folder / ("metadata" if apart else "data") / "__cluster_metadata-0").is_dir(), True, "the metadata log is in its place")
            node.stop()
        with Node("kafka", folder, world.port, more) as kafka:
            kafka.start()
            runner.equal([r.value for r in Librdkafka().consume(kafka.bootstrap, "t", 1)], [b"v"], "records that Apache Kafka reads")


@runner.case("formatted: Apache Kafka starts on directories that `moldau storage format` made")
def prepared_by_moldau(world):
    from harness import apache_kafka
    from harness.clients import Librdkafka, Record
    from harness.node import Node, moldau_binary
    folder = pathlib.Path(world.new_folder("ours"))
    more = {"log.dirs": f"{folder}/data,{folder}/data-2", "metadata.log.dir": f"{folder}/metadata"}
    with Node("kafka", folder, world.port, more) as kafka:
        kafka.properties_file.write_text("".join(f"{k}={v}\n" for k, v in kafka.properties.items()))
        subprocess.run([moldau_binary(), "storage", "format", "--standalone", "--cluster-id", apache_kafka.CLUSTER_ID, "--config", kafka.properties_file,
                        "--feature", "transaction.version=1"], check=True)
        kafka.start()
        Librdkafka().produce(kafka.bootstrap, "t", [Record(b"k", b"v")])
        said = world.tools.run("kafka-features", "--bootstrap-server", kafka.bootstrap, "describe").ok()
        for feature, level in (("transaction.version", "1"), ("group.version", "1"), ("metadata.version", "4.4-IV2"), ("kraft.version", "1")):
            runner.check(re.search(rf"{feature}\s.*FinalizedVersionLevel: {level}\s", said), said)
        said = world.tools.run("kafka-cluster", "cluster-id", "--bootstrap-server", kafka.bootstrap).ok()
        runner.check(apache_kafka.CLUSTER_ID in said, said)


@runner.case("damaged: without its metadata log, the node refuses to start and keeps the partitions")
def lost_metadata(world):
    from harness.clients import Librdkafka, Record
    from harness.node import Node, NodeFailed
    if world.given.target == "kafka":
        return
    with Node(world.given.target, world.new_folder("lost"), world.port, shards=world.shards) as node:
        node.start()
        Librdkafka().produce(node.bootstrap, "kept", [Record(b"k", b"v")])
        node.stop()
        metadata = node.data / "__cluster_metadata-0"
        whole = {f: f.read_bytes() for f in metadata.iterdir()}
        for f in whole:
            if f.suffix == ".log":
                f.write_bytes(os.urandom(100))
            elif not f.name.startswith("00000000000000000000-"):
                f.unlink()
        try:
            node.start()
        except NodeFailed as failed:
            runner.check("kept-0" in str(failed) and "metadata log" in str(failed), str(failed))
        else:
            raise AssertionError("the node started")
        for f, content in whole.items():
            f.write_bytes(content)
        node.start()
        runner.equal([r.value for r in Librdkafka().consume(node.bootstrap, "kept", 1)], [b"v"], "records after restoring the metadata log")


if __name__ == "__main__":
    suite.main("interchange", World, __doc__, port=30200, modules=("old_segments",),
               options={"--target": {"choices": ("moldau", "kafka"), "default": "moldau"}})
