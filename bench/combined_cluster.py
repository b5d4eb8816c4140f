"""CombinedCluster: three combined broker and controller nodes, all Moldau or all Kafka, by default with data in memory."""
import pathlib
import shutil
import struct
import subprocess
import tempfile

from tests.harness import apache_kafka, requests
from tests.harness.checks import TIMEOUT, settle
from tests.harness.cluster import Cluster, replicas_on
from tests.harness.tools import ToolResult

DELETE_TOPICS = 20
# Long timeouts keep a broker that is briefly starved of CPU from being fenced or dropped from the ISR. Deleted segments
# are removed immediately, to free their memory.
PROPERTIES = {"broker.session.timeout.ms": "60000", "replica.lag.time.max.ms": "60000", "log.segment.delete.delay.ms": "0"}
# Only these harness properties are kept. The rest are tuned for tests, and benchmarks should use the defaults.
RETAINED_PROPERTIES = ("process.roles", "node.id", "listeners", "log.dirs", "moldau.http.listener", "controller.quorum.voters",
                       "controller.listener.names", "auto.create.topics.enable")


def certificate(directory):
    """Creates a self-signed certificate. Returns its path and that of a PEM keystore that also has the key."""
    key, cert, keystore = directory / "key.pem", directory / "certificate.pem", directory / "both.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "30", "-subj", "/CN=localhost", "-addext",
                    "subjectAltName=DNS:localhost", "-keyout", key, "-out", cert], check=True, stderr=subprocess.DEVNULL)
    keystore.write_text(key.read_text() + cert.read_text())
    return cert, keystore


class Tools:
    """Runs each Kafka tool in a new JVM."""
    version = apache_kafka.VERSION

    def run(self, name, *args):
        result = subprocess.run(apache_kafka.java(apache_kafka.TOOLS[name], *args), capture_output=True, text=True)
        return ToolResult(name, result.returncode, result.stdout, result.stderr)


class CombinedCluster(Cluster):
    def __init__(self, kind, port, program=None, shards=None, parent="/dev/shm", properties=PROPERTIES):
        """`kind` is "moldau" or "kafka"; `program` is the path of an alternative Moldau binary."""
        directory = pathlib.Path(tempfile.mkdtemp(prefix=f"moldau-bench-{kind}-", dir=parent))
        super().__init__(directory, port, Tools(), peers=0, brokers_under_test=3, target=kind, controller=None, shards=shards)
        self.kind, self.topics, self.disks, self.certificate = kind, {}, (), None
        for node in self.brokers:
            node.properties = {key: node.properties[key] for key in RETAINED_PROPERTIES} | properties
            node.properties["offsets.topic.num.partitions"] = "1"  # librdkafka triggers the creation of __consumer_offsets even without joining a group
            node.jvm, node.program = apache_kafka.SHIPPED_JVM, program or node.program

    def use_tls(self):
        """Adds a listener with TLS to each node, for replication and applications. Call it before the nodes start."""
        self.certificate, keystore = certificate(self.directory)
        self.tls_servers = [f"localhost:{node.port + 5}" for node in self.brokers]
        for node, address in zip(self.brokers, self.tls_servers):
            node.properties["listeners"] += f",SSL://{address}"
            node.properties |= {"inter.broker.listener.name": "SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": str(keystore),
                                "ssl.truststore.type": "PEM", "ssl.truststore.location": str(self.certificate),
                                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL"}

    @property
    def pids(self):
        return [node.process.pid for node in self.brokers]

    def close(self):
        super().close()
        shutil.rmtree(self.directory, ignore_errors=True)

    def set_topics(self, topics):
        """Creates and deletes topics to match {name: partitions}, and waits until every node knows them."""
        port = self.broker(1).port
        for name in self.topics.keys() - topics.keys():
            requests.send_request(port, DELETE_TOPICS, 1, requests.array([requests.string(name)]) + struct.pack(">i", TIMEOUT * 1000))
        for name in topics.keys() - self.topics.keys():
            error, reason = requests.create_topic(port, name, replicas=replicas_on(self.brokers, topics[name]))
            if error:
                raise SystemExit(f"{self.kind} cannot create {name}: {reason or error}")
        self.topics = topics
        settle(lambda: [node for node in self.brokers if self.metadata(node).topics.keys() - {"__consumer_offsets"} != topics.keys()])
        settle(self.health_problems)
