"""Cluster introspection: API versions, features, quorum, cluster id and groups."""
import re

from confluent_kafka import Consumer, TopicPartition

from tests.harness.checks import equal
from tests.harness.clients import Record
from tests.harness.log_files import dump_log_errors
from tests.harness.records import commit
from tests.harness.transcript import GOLDEN


def api_ranges(text):
    """Parses kafka-broker-api-versions output into {API name: version range}."""
    return dict(re.findall(r"^\s*(\w+)\(\d+\): (?!UNSUPPORTED)([\d a-z]+?) \[usable", text, re.M))


def test_api_versions(world):
    """The node offers the same APIs and versions as Apache Kafka."""
    actual = api_ranges(world.tool("kafka-broker-api-versions").ok())
    path = GOLDEN / "api_versions.txt"
    if world.options.record:
        path.write_text("".join(f"{name} {versions}\n" for name, versions in sorted(actual.items())))
    kafka = dict(line.split(" ", 1) for line in path.read_text().splitlines())
    equal(actual, kafka, "the API versions, from which clients infer the broker release")


def test_describe_cluster(world):
    """Kafka's tools show quorum, features and cluster id as for Apache Kafka."""
    with world.transcript("cluster") as t:
        for subcommand in ("cluster-id", "list-endpoints"):
            t.run("kafka-cluster", subcommand, "--bootstrap-server", world.bootstrap, bootstrap=False)
        quorum = world.tool("kafka-metadata-quorum", "describe", "--status").ok()
        t.note(re.sub(r"(LeaderEpoch|HighWatermark|MaxFollowerLagTimeMs):\s+\d+", r"\1: N", quorum))
        replication = world.tool("kafka-metadata-quorum", "describe", "--replication").ok()
        t.note(re.sub(r"\b\d{2,}\b", "N", replication))
        features = world.tool("kafka-features", "describe").ok()
        # The supported levels depend on the release, and the other finalized levels on how the node was formatted.
        level = re.search(r"^Feature: metadata.version.*FinalizedVersionLevel: (\S+)", features, re.M)
        t.note(f"metadata.version {level[1]}")


def test_groups_listed(world):
    """kafka-groups lists a group as for Apache Kafka."""
    world.create("listed")
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "listed-group"})
    commit(consumer, [TopicPartition("listed", 0, 0)])
    consumer.close()
    with world.transcript("groups_listed") as t:
        t.run("kafka-groups", "--list", keep="GROUP|listed-group")
        t.run("kafka-groups", "--list", "--group-type", "classic", keep="GROUP|listed-group")


def test_restart(world):
    """A clean restart keeps topics, records, settings and group offsets."""
    world.create("kept", 2, retention_ms=86400000)
    client = world.client("librdkafka")
    client.produce(world.bootstrap, "kept", [Record(b"k%d" % i, b"v", partition=i % 2) for i in range(100)], codec="zstd", idempotent=True)
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "kept-group"})
    commit(consumer, [TopicPartition("kept", 0, 11), TopicPartition("kept", 1, 22, metadata="m")])
    consumer.close()

    def observe():
        return (world.tool("kafka-topics", "--describe", "--topic", "kept").ok(),
                sorted(r.content() for r in client.consume(world.bootstrap, "kept", 100)),
                world.tool("kafka-consumer-groups", "--describe", "--group", "kept-group").ok(),
                world.tool("kafka-get-offsets", "--topic", "kept").ok())

    before = observe()
    world.node.stop()
    if world.target == "moldau":  # Apache Kafka 4.4 fails this: findings/kafka-4.4-untrimmed-metadata-indexes.sh
        equal(dump_log_errors(world.tools, world.node.data), [], "errors that kafka-dump-log found in the files")
    world.node.start()
    equal(observe(), before, "data that clients see after the restart")
    client.produce(world.bootstrap, "kept", [Record(b"after", b"v", partition=0)])
