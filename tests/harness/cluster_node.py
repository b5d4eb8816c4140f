"""ClusterNode: a controller or a broker of a cluster (see cluster.py)."""
import shutil
import subprocess
import urllib.error

from tests.harness import apache_kafka
from tests.harness.node import Node

CONTROLLER = 100  # the controller's id
SESSION_SECONDS = 6  # after this silence the controller fences a broker
INTERNAL_PARTITIONS = 4  # of __consumer_offsets and __transaction_state

JVM = ("-Xmx256m", *apache_kafka.SMALL_JVM[1:])

EVERY_NODE = {
    "controller.listener.names": "CONTROLLER",
    # The metadata log soon begins with a snapshot. Apache Kafka deletes what is older once a minute.
    "metadata.log.max.record.bytes.between.snapshots": "10000",
    "metadata.max.retention.bytes": "10000",
}
CONTROLLERS = {"broker.session.timeout.ms": str(SESSION_SECONDS * 1000), "auto.leader.rebalance.enable": "false"}
BROKERS = {
    "broker.heartbeat.interval.ms": "1000",
    "auto.create.topics.enable": "false",
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": str(INTERNAL_PARTITIONS),
    "transaction.state.log.num.partitions": str(INTERNAL_PARTITIONS),
    "transaction.state.log.min.isr": "1",
    "log.cleaner.dedupe.buffer.size": "4194304",
    "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
}


class ClusterNode(Node):
    """A broker or a controller has a single listener, at `port`; a node that is both has the controller's after it. A
    broker's rack is named after its id."""

    def __init__(self, cluster, target, number, role, properties=None):
        port = cluster.port + 10 * (number % CONTROLLER)
        super().__init__(target, cluster.folder / f"{role.replace(',', '-')}-{number}", port, shards=cluster.shards, jvm=JVM,
                         version=cluster.tools.version)
        self.cluster, self.number, self.role = cluster, number, role
        self.host = host = cluster.host(number)
        listeners = {"controller": f"CONTROLLER://{host}:{port}", "broker": f"PLAINTEXT://{host}:{port}",
                     "broker,controller": f"PLAINTEXT://{host}:{port},CONTROLLER://{host}:{port + 1}"}[role]
        of_role = {**(CONTROLLERS if "controller" in role else {}),
                   **({"broker.rack": f"rack-{number}", **BROKERS} if "broker" in role else {})}
        self.properties = {
            "process.roles": role, "node.id": str(number), "listeners": listeners,
            "log.dirs": str(self.data), "moldau.http.listener": f"{host}:{port + 2}",
            **cluster.quorum, **EVERY_NODE, **of_role, **(properties or {}),
        }

    def __repr__(self):
        return f"{self.role} {self.number} ({self.target})"

    def format(self):
        options = self.cluster.format_options if "controller" in self.role else ()
        self.cluster.tools.run("kafka-storage", "format", "-t", self.cluster.cluster_id, "-c", self.properties_file,
                               *options).ok()

    def command(self):
        # Among Apache Kafka's controllers, Moldau needs the cluster's id before they have one to tell.
        command = super().command()
        is_first_voter = "controller" in self.role and "controller.quorum.voters" in self.properties
        if self.target == "moldau" and is_first_voter and self.cluster.peers and not any(self.data.iterdir()):
            subprocess.run([str(self.program), "storage", "format", "--cluster-id", self.cluster.cluster_id,
                            "--config", str(self.properties_file)], check=True, stdout=subprocess.DEVNULL)
        return [*self.cluster.network.inside(self.number), *command] if self.cluster.network else command

    def wipe(self):
        """Replaces the disk of a stopped node by an empty one."""
        assert self.process is None
        shutil.rmtree(self.data)

    def health(self):
        """Returns what Moldau's health checks say."""
        said = ""
        for path in ("/health", "/ready"):
            try:
                said += self.http(path)
            except urllib.error.HTTPError as error:
                said += error.read().decode()
            except urllib.error.URLError:
                pass  # it has just begun to start
        return said
