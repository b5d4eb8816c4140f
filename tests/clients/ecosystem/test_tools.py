"""Command-line tools."""
import json
import re
import subprocess

from confluent_kafka.admin import AdminClient, ConfigResource

import pytest

from tests.clients.ecosystem import install
from tests.clients.ecosystem.catalog import not_tried, program
from tests.clients.ecosystem.committed_offsets import offsets
from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.clients import Librdkafka


def run_tool(*command, stdin=""):
    """Runs a tool and returns its output."""
    command = list(map(str, command))
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=TIMEOUT)
    check(result.returncode == 0, f"{' '.join(command)} exited with code {result.returncode}:\n{result.stdout}\n{result.stderr}")
    return result.stdout


@program("kcat", "1.7", "tool", "writes records with keys and reads them back", light=True)
def test_kcat(world):
    with world.start_node() as node:
        run_tool("kcat", "-b", node.bootstrap, "-t", "fruit", "-P", "-K", ":", stdin="ann:apple\nbob:pear\n")
        read = run_tool("kcat", "-b", node.bootstrap, "-t", "fruit", "-C", "-e", "-q", "-f", "%k=%s\n")
    equal(sorted(read.split()), ["ann=apple", "bob=pear"], "the consumed records")


@program("kaf", "0.2.14", "tool", "creates a topic, writes and reads records, and shows consumer lag")
def test_kaf(world):
    program = install.go_program("github.com/birdayz/kaf/cmd/kaf", "github.com/birdayz/kaf", "v0.2.14")
    with world.start_node() as node:
        def kaf(*args, stdin=""):
            return run_tool(program, "--config", world.directory / "kaf.yaml", "-b", node.bootstrap, *args, stdin=stdin)

        kaf("topic", "create", "fruit", "--partitions", "3")
        check(re.search(r"^fruit +3 +1", kaf("topics"), re.M), f"its list of topics:\n{kaf('topics')}")
        kaf("produce", "fruit", "--key", "ann", stdin="apple\npear\nplum\n")
        read = kaf("consume", "fruit", "--output", "raw", "--offset", "oldest")
        equal(read.split(), ["apple", "pear", "plum"], "the consumed records")
        Librdkafka().consume(node.bootstrap, "fruit", 3, group="shop")
        kaf("produce", "fruit", "--key", "ann", stdin="cherry\nfig\n")
        (partition, committed), = offsets(node, "shop").items()
        group = kaf("group", "describe", "shop")
        check(re.search(rf"^ *{partition} +{committed} +5 +2\b", group, re.M), f"the group with a lag of 2:\n{group}")


CLUSTER = """
meta: {{name: shop, environment: test, region: here}}
spec:
  bootstrapAddrs: ["{}"]
"""
TOPIC = """
meta: {{name: fruit, cluster: shop, environment: test, region: here}}
spec:
  partitions: {partitions}
  replicationFactor: 1
  retentionMinutes: {retention_minutes}
  placement: {{strategy: any}}
  settings: {{min.insync.replicas: 1}}
"""


@program("topicctl", "1.20.0", "tool", "creates a topic from a file, and changes its partitions and retention")
def test_topicctl(world):
    module = "github.com/segmentio/topicctl"
    program = install.go_program(f"{module}/cmd/topicctl", module, "v1.20.0")
    cluster, topic = world.directory / "cluster.yaml", world.directory / "fruit.yaml"
    with world.start_node() as node:
        cluster.write_text(CLUSTER.format(node.bootstrap))
        admin = AdminClient({"bootstrap.servers": node.bootstrap})
        for expected in ({"partitions": 3, "retention_minutes": 100}, {"partitions": 6, "retention_minutes": 90}):
            topic.write_text(TOPIC.format(**expected))
            run_tool(program, "apply", "--no-spinner", "--skip-confirm", "--sleep-loop-duration", "100ms",
                     "--cluster-config", cluster, topic)
            partitions = admin.list_topics("fruit", 10).topics["fruit"].partitions
            equal(len(partitions), expected["partitions"], "the number of partitions")
            resource = ConfigResource(ConfigResource.Type.TOPIC, "fruit")
            settings = admin.describe_configs([resource])[resource].result(TIMEOUT)
            equal(settings["retention.ms"].value, str(expected["retention_minutes"] * 60_000), "the retention")
        run_tool(program, "check", "--no-spinner", "--cluster-config", cluster, topic)
    return "`topicctl check` reports a difference unless the file sets `min.insync.replicas`, as with Kafka 4"


@program("kafkactl", "5.20.0", "tool", "writes and reads records, shows consumer lag, and resets offsets")
@pytest.mark.on_path("kafkactl")
def test_kafkactl(world):
    program = "kafkactl"
    with world.start_node() as node:
        def kafkactl(*args, stdin=""):
            return run_tool("env", f"BROKERS={node.bootstrap}", f"HOME={world.directory}", program, *args, stdin=stdin)

        kafkactl("create", "topic", "fruit", "--partitions", "3")
        kafkactl("produce", "fruit", "--separator", ":", stdin="ann:apple\nbob:pear\neve:plum\n")
        read = kafkactl("consume", "fruit", "--from-beginning", "--exit", "--print-keys")
        equal(sorted(read.split()), ["ann#apple", "bob#pear", "eve#plum"], "the consumed records")
        Librdkafka().consume(node.bootstrap, "fruit", 3, group="shop")
        kafkactl("produce", "fruit", "--separator", ":", stdin="ann:cherry\n")
        group = json.loads(kafkactl("describe", "consumer-group", "shop", "--output", "json"))
        equal(sum(topic["totalLag"] for topic in group["Topics"]), 1, "the group's lag")
        kafkactl("reset", "offset", "shop", "--topic", "fruit", "--oldest", "--execute")
        equal(offsets(node, "shop"), {}, "the offsets after the reset")


for name in ("AKHQ", "Kafdrop", "kafbat UI", "Redpanda Console", "rpk"):
    not_tried(name, "comes only as a container image or from GitHub, which the tests do not use")
not_tried("Redpanda Connect (Benthos)", "parts of it have a license that is not open source")
