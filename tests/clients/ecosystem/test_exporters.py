"""Exporters of metrics. Their lag must be the truth, and the node's own metrics of the same names must agree."""
import json
import re
import urllib.request

from tests.clients.ecosystem import install
from tests.clients.ecosystem.catalog import program
from tests.clients.ecosystem.daemons import daemon
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Librdkafka, Record
from tests.harness.records import create_topics


def samples(text):
    """Returns the samples of a page of metrics as {name: {labels: value}}."""
    found = {}
    for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", text, re.M):
        found.setdefault(name, {})[tuple(sorted(re.findall(r'(\w+)="(.*?)"', labels)))] = float(value)
    return found


def scraped(port):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=TIMEOUT) as page:
            return samples(page.read().decode())
    except OSError:
        return {}


def lagging_group(node):
    """Has the group `shop` read 20 of 30 records in three partitions. Returns its lag by partition."""
    create_topics(node, "orders", partitions=3)
    client = Librdkafka()
    first, then = ([Record(None, b"x", partition=n % 3) for n in range(count)] for count in (20, 10))
    client.produce(node.bootstrap, "orders", first)
    client.consume(node.bootstrap, "orders", len(first), group="shop")
    client.produce(node.bootstrap, "orders", then)
    return {str(partition): sum(r.partition == partition for r in then) for partition in range(3)}


NOT_OFFERED = {"kafka_exporter_build_info", "kafka_broker_info", "kafka_consumergroup_members"}


@program("kafka_exporter", "1.9.0", "tool", "shows the lag of a group, and the same as the node's own `/metrics`")
def test_kafka_exporter(world):
    exporter, port = install.on_path("kafka_exporter", "1.9.0"), world.port + 10
    with world.start_node() as node:
        lag = lagging_group(node)
        folder = world.folder / "exporter"
        folder.mkdir()
        with daemon(folder, exporter, f"--kafka.server={node.bootstrap}", f"--web.listen-address=127.0.0.1:{port}"):
            eventually(lambda: "kafka_consumergroup_lag" in scraped(port), "it shows the lag of groups")
            theirs = scraped(port)
        shown = {dict(labels)["partition"]: value for labels, value in theirs["kafka_consumergroup_lag"].items()}
        equal(shown, lag, "the lag")
        if node.target == "moldau":
            ours = samples(node.http("/metrics"))
            differ = [f"{name} is {ours.get(name)}, not {wanted}" for name, wanted in theirs.items()
                      if name.startswith("kafka_") and name not in NOT_OFFERED and ours.get(name) != wanted]
            check(not differ, "\n".join(["the node's own metrics differ:", *differ]))
    return "counts no members of groups that use the new protocol, also with Kafka 4"


@program("KMinion", "2.3.5", "tool", "shows the lag of a group, and measures the way of its own records")
def test_kminion(world):
    exporter, port = install.on_path("kminion", "2.3.5"), world.port + 10
    with world.start_node() as node:
        lag = lagging_group(node)
        folder = world.folder / "kminion"
        folder.mkdir()
        settings = {"KAFKA_BROKERS": node.bootstrap, "EXPORTER_HOST": "127.0.0.1", "EXPORTER_PORT": port,
                    "MINION_ENDTOEND_ENABLED": "true", "MINION_ENDTOEND_PROBEINTERVAL": "100ms"}
        with daemon(folder, "env", *(f"{name}={value}" for name, value in settings.items()), exporter):
            name = "kminion_kafka_consumer_group_topic_partition_lag"
            eventually(lambda: name in scraped(port), "it shows the lag of groups")
            probes = "kminion_end_to_end_messages_received_total"
            eventually(lambda: sum(scraped(port).get(probes, {}).values()) >= 5, "its records come back")
            theirs = scraped(port)
    groups = [dict(labels) | {"lag": value} for labels, value in theirs[name].items()]
    equal({g["partition_id"]: g["lag"] for g in groups if g["group_id"] == "shop"}, lag, "the lag")
    (cluster, _), = theirs["kminion_kafka_cluster_info"].items()
    equal(dict(cluster)["cluster_version"], "at least v4.1", "the release")  # the newest that it knows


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


@program("Burrow", "1.9.5", "tool", "shows the lag of a group, from the topic `__consumer_offsets`")
def test_burrow(world):
    burrow, port = install.on_path("burrow", "1.9.5"), world.port + 10
    folder = world.folder / "burrow"
    folder.mkdir()

    def lag_by_partition():
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/kafka/here/consumer/shop/lag", timeout=TIMEOUT) as page:
                return {str(p["partition"]): p["current_lag"] for p in json.load(page)["status"]["partitions"]}
        except OSError:
            return {}

    with world.start_node() as node:
        lag = lagging_group(node)
        (folder / "burrow.toml").write_text(BURROW.format(node=node.bootstrap, port=port))
        with daemon(folder, burrow, "--config-dir", folder):
            eventually(lambda: lag_by_partition() == lag, f"it shows the lag {lag}, not {lag_by_partition()}")
