"""Metrics exporters. They must report the correct lag, and the node's metrics with the same names must match."""
import json
import re
import urllib.request

import pytest

from tests.clients.ecosystem.catalog import program
from tests.clients.ecosystem.daemons import daemon
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Librdkafka, Record
from tests.harness.records import create_topics


def samples(text):
    """Parses Prometheus text into {name: {labels: value}}."""
    found = {}
    for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", text, re.M):
        found.setdefault(name, {})[tuple(sorted(re.findall(r'(\w+)="(.*?)"', labels)))] = float(value)
    return found


def scrape(port):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=TIMEOUT) as page:
            return samples(page.read().decode())
    except OSError:
        return {}


def lagging_group(node):
    """Consumes 20 of 30 records in three partitions as group `shop`. Returns the lag by partition."""
    create_topics(node, "orders", partitions=3)
    client = Librdkafka()
    first, second = ([Record(None, b"x", partition=n % 3) for n in range(count)] for count in (20, 10))
    client.produce(node.bootstrap, "orders", first)
    client.consume(node.bootstrap, "orders", len(first), group="shop")
    client.produce(node.bootstrap, "orders", second)
    return {str(partition): sum(r.partition == partition for r in second) for partition in range(3)}


NOT_EXPORTED = {"kafka_exporter_build_info", "kafka_broker_info", "kafka_consumergroup_members"}


@program("kafka_exporter", "1.9.0", "tool", "reports consumer lag, matching the node's own `/metrics`")
@pytest.mark.on_path("kafka_exporter")
def test_kafka_exporter(world):
    exporter, port = "kafka_exporter", world.port + 10
    with world.start_node() as node:
        lag = lagging_group(node)
        directory = world.directory / "exporter"
        directory.mkdir()
        with daemon(directory, exporter, f"--kafka.server={node.bootstrap}", f"--web.listen-address=127.0.0.1:{port}"):
            eventually(lambda: "kafka_consumergroup_lag" in scrape(port), "the exporter reports consumer lag")
            exporter_metrics = scrape(port)
        reported_lag = {dict(labels)["partition"]: value for labels, value in exporter_metrics["kafka_consumergroup_lag"].items()}
        equal(reported_lag, lag, "the lag")
        if node.target == "moldau":
            node_metrics = samples(node.http("/metrics"))
            differences = [f"{name} is {node_metrics.get(name)}, not {expected}" for name, expected in exporter_metrics.items()
                           if name.startswith("kafka_") and name not in NOT_EXPORTED and node_metrics.get(name) != expected]
            check(not differences, "\n".join(["the node's own metrics differ:", *differences]))
    return "does not count members of consumer protocol groups, as with Kafka 4"


@program("KMinion", "2.3.5", "tool", "reports consumer lag and runs end-to-end probes")
@pytest.mark.on_path("kminion")
def test_kminion(world):
    exporter, port = "kminion", world.port + 10
    with world.start_node() as node:
        lag = lagging_group(node)
        directory = world.directory / "kminion"
        directory.mkdir()
        settings = {"KAFKA_BROKERS": node.bootstrap, "EXPORTER_HOST": "127.0.0.1", "EXPORTER_PORT": port,
                    "MINION_ENDTOEND_ENABLED": "true", "MINION_ENDTOEND_PROBEINTERVAL": "100ms"}
        with daemon(directory, "env", *(f"{name}={value}" for name, value in settings.items()), exporter):
            name = "kminion_kafka_consumer_group_topic_partition_lag"
            eventually(lambda: name in scrape(port), "the exporter reports consumer lag")
            probes = "kminion_end_to_end_messages_received_total"
            eventually(lambda: sum(scrape(port).get(probes, {}).values()) >= 5, "the end-to-end probes are received")
            exporter_metrics = scrape(port)
    groups = [dict(labels) | {"lag": value} for labels, value in exporter_metrics[name].items()]
    equal({g["partition_id"]: g["lag"] for g in groups if g["group_id"] == "shop"}, lag, "the lag")
    (cluster, _), = exporter_metrics["kminion_kafka_cluster_info"].items()
    equal(dict(cluster)["cluster_version"], "at least v4.1", "the release")  # the latest version that KMinion knows


BURROW = """
[zookeeper]
servers=[]
[client-profile.burrow]
kafka-version="2.8.0"
[cluster.here]
class-name="kafka"
servers=["{node}"]
client-profile="burrow"
topic-refresh=1
offset-refresh=1
[consumer.here]
class-name="kafka"
cluster="here"
servers=["{node}"]
client-profile="burrow"
[httpserver.default]
address="127.0.0.1:{port}"
"""


@program("Burrow", "1.9.5", "tool", "reports consumer lag from `__consumer_offsets`")
@pytest.mark.on_path("burrow")
def test_burrow(world):
    burrow, port = "burrow", world.port + 10
    directory = world.directory / "burrow"
    directory.mkdir()

    def lag_by_partition():
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/kafka/here/consumer/shop/lag", timeout=TIMEOUT) as page:
                return {str(p["partition"]): p["current_lag"] for p in json.load(page)["status"]["partitions"]}
        except OSError:
            return {}

    with world.start_node() as node:
        lag = lagging_group(node)
        (directory / "burrow.toml").write_text(BURROW.format(node=node.bootstrap, port=port))
        with daemon(directory, burrow, "--config-dir", directory):
            eventually(lambda: lag_by_partition() == lag, f"Burrow reports the lag {lag}, not {lag_by_partition()}")
