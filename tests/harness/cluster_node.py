"""ClusterNode: a controller or a broker of a cluster (see cluster.py)."""
import shutil
import subprocess
import urllib.error

from tests.harness import apache_kafka
from tests.harness.node import Node

CONTROLLER = 100  # the controller's id
SESSION_SECONDS = 6  # the controller fences a broker after this long without a heartbeat
INTERNAL_PARTITIONS = 4  # of __consumer_offsets and __transaction_state

JVM = ("-Xmx256m", *apache_kafka.SMALL_JVM[1:])

COMMON_PROPERTIES = {
    "controller.listener.names": "CONTROLLER",
    # Snapshot early, so that the metadata log soon starts from a snapshot. Apache Kafka deletes older segments once a
    # minute.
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
    """A broker or controller has a single listener on `port`; a combined-mode node has its controller listener on
    `port` + 1. A broker's rack is named after its id.
    """

    def __init__(self, cluster, target, number, role, properties=None):
        port = cluster.port + 10 * (number % CONTROLLER)
        super().__init__(target, cluster.directory / f"{role.replace(',', '-')}-{number}", port, shards=cluster.shards, jvm=JVM,
                         version=cluster.tools.version)
        self.cluster, self.number, self.role = cluster, number, role
        self.host = host = cluster.host(number)
        listeners = {"controller": f"CONTROLLER://{host}:{port}", "broker": f"PLAINTEXT://{host}:{port}",
                     "broker,controller": f"PLAINTEXT://{host}:{port},CONTROLLER://{host}:{port + 1}"}[role]
        role_properties = {**(CONTROLLERS if "controller" in role else {}),
                           **({"broker.rack": f"rack-{number}", **BROKERS} if "broker" in role else {})}
        self.properties = {
            "process.roles": role, "node.id": str(number), "listeners": listeners,
            "log.dirs": str(self.data), "moldau.http.listener": f"{host}:{port + 2}",
            **cluster.quorum, **COMMON_PROPERTIES, **role_properties, **(properties or {}),
        }

    def __repr__(self):
        return f"{self.role} {self.number} ({self.target})"

    def format(self):
        options = self.cluster.format_options if "controller" in self.role else ()
        self.cluster.tools.run("kafka-storage", "format", "-t", self.cluster.cluster_id, "-c", self.properties_file,
                               *options).ok()

    def command(self):
        # A Moldau voter in a static quorum with Apache Kafka nodes needs the cluster id before it can contact them, so
        # format its directory explicitly, with feature levels that they support.
        command = super().command()
        is_static_voter = "controller" in self.role and "controller.quorum.voters" in self.properties
        if self.target == "moldau" and is_static_voter and self.cluster.peers and not any(self.data.iterdir()):
            subprocess.run([str(self.program), "storage", "format", "--cluster-id", self.cluster.cluster_id,
                            "--release-version", self.version.rpartition(".")[0],
                            "--config", str(self.properties_file)], check=True, stdout=subprocess.DEVNULL)
        return [*self.cluster.network.inside(self.number), *command] if self.cluster.network else command

    def wipe(self):
        """Replaces a stopped node's disk with an empty one."""
        assert self.process is None
        shutil.rmtree(self.data)

    def health(self):
        """Returns the combined output of Moldau's /health and /ready endpoints."""
        output = ""
        for path in ("/health", "/ready"):
            try:
                output += self.http(path)
            except urllib.error.HTTPError as error:
                output += error.read().decode()
            except urllib.error.URLError:
                pass  # the HTTP port is not open yet
        return output
