"""EqualNodes: three nodes of one kind, each broker and controller, with their data in memory."""
import pathlib
import shutil
import struct
import subprocess
import tempfile

from tests.harness import apache_kafka, requests
from tests.harness.checks import TIMEOUT, eventually, settle
from tests.harness.cluster import Cluster, replicas_on
from tests.harness.tools import Answer

DELETE_TOPICS = 20
# A broker that gets no CPU time for a while must keep its partitions. Deleted data must make room at once.
PROPERTIES = {"broker.session.timeout.ms": "60000", "replica.lag.time.max.ms": "60000", "log.segment.delete.delay.ms": "0"}
# The harness's other properties suit tests; here the defaults apply.
KEPT = ("process.roles", "node.id", "listeners", "log.dirs", "moldau.http.listener", "controller.quorum.voters",
        "controller.listener.names", "auto.create.topics.enable")


class Tools:
    """Kafka's tools, each run in a JVM of its own."""
    version = apache_kafka.VERSION

    def run(self, name, *args):
        done = subprocess.run(apache_kafka.java(apache_kafka.TOOLS[name], *args), capture_output=True, text=True)
        return Answer(name, done.returncode, done.stdout, done.stderr)


class EqualNodes(Cluster):
    def __init__(self, kind, port, program=None, shards=None):
        """`kind` is "moldau" or "kafka"; `program` is another build of Moldau."""
        folder = pathlib.Path(tempfile.mkdtemp(prefix=f"moldau-bench-{kind}-", dir="/dev/shm"))
        super().__init__(folder, port, Tools(), peers=0, guests=3, guest=kind, controller=None, shards=shards)
        self.kind, self.topics = kind, {}
        for node in self.brokers:
            node.properties = {key: node.properties[key] for key in KEPT} | PROPERTIES
            node.properties["offsets.topic.num.partitions"] = "1"  # librdkafka causes this topic, also without a group
            node.jvm, node.program = apache_kafka.SHIPPED_JVM, program or node.program

    @property
    def pids(self):
        return [node.process.pid for node in self.brokers]

    def close(self):
        super().close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def set_topics(self, topics):
        """Leaves the cluster with just these topics, {name: partitions}, and waits until every node has their logs."""
        port = self.broker(1).port
        for name in self.topics.keys() - topics.keys():
            requests.ask(port, DELETE_TOPICS, 1, requests.array([requests.string(name)]) + struct.pack(">i", TIMEOUT * 1000))
        for name in topics.keys() - self.topics.keys():
            error, reason = requests.create_topic(port, name, replicas=replicas_on(self.brokers, topics[name]))
            if error:
                raise SystemExit(f"{self.kind} cannot create {name}: {reason or error}")
        self.topics = topics
        for log in (node.data / f"{name}-{p}" for node in self.brokers for name in topics for p in range(topics[name])):
            eventually(log.exists, f"{log} exists")
        settle(lambda: [node for node in self.brokers if self.look(node).topics.keys() - {"__consumer_offsets"} != topics.keys()])
        settle(self.what_is_missing)
