"""Broker startup: joining from a metadata snapshot, and failing to join when misconfigured. A failure gives advice
and changes nothing.
"""
import time

from tests.harness.checks import check, equal, eventually
from tests.kafka.cluster.test_metadata import check_views

OTHER_CLUSTER = "b3RoZXJvdGhlcm90aGVyMQ"
KAFKA_JOIN_WAIT_SECONDS = 8


def content(directory):
    return {str(f.relative_to(directory)): f.read_bytes() for f in directory.rglob("*") if f.is_file() and f.name != ".lock"}


def check_rejected(cluster, broker, *phrases, formats=False):
    """Starts a broker that must not join. Moldau must log all of `phrases`. The broker may still be running afterward.

    With `formats`, the broker formats its directory before the controllers reject it.
    """
    broker.data.mkdir(parents=True, exist_ok=True)
    cluster.ensure_healthy()
    files, members = content(broker.data), cluster.metadata().brokers
    broker.launch()
    if broker.target == "moldau":
        eventually(lambda: all(phrase in broker.output(1000) for phrase in phrases), f"the log contains {phrases}")
        if not formats:
            equal(content(broker.data), files, "the files in its directory")
    else:
        time.sleep(KAFKA_JOIN_WAIT_SECONDS)
    equal(cluster.metadata().brokers, members, "the brokers of the cluster")


def test_from_snapshot(cluster):
    """An empty broker bootstraps from a metadata snapshot (KIP-630)."""
    log = cluster.controller.data / "__cluster_metadata-0"
    cluster.create_topic("many-partitions", [[1, 2]] * 100)

    def log_start_offset():
        return min((int(f.name.split("-")[0]) for f in log.glob("*.checkpoint")), default=0)

    # Once a minute, the controller deletes the log segments that a snapshot covers.
    eventually(log_start_offset, "the controller's log starts after a snapshot")
    cluster.broker_under_test.stop()
    cluster.broker_under_test.wipe()
    cluster.broker_under_test.start()
    check_views(cluster)


def test_other_cluster(cluster):
    """A directory with another cluster id is rejected."""
    broker = cluster.new_broker({})
    broker.data.mkdir(parents=True)
    (broker.data / "meta.properties").write_text(
        f"version=1\nnode.id={broker.number}\ncluster.id={OTHER_CLUSTER}\ndirectory.id={OTHER_CLUSTER}\n")
    check_rejected(cluster, broker, f"belongs to cluster {OTHER_CLUSTER}, not to")


def test_duplicate_node_id(cluster):
    """A node.id that is already in use is rejected."""
    check_rejected(cluster, cluster.new_broker({"node.id": "1"}), "node.id=1 is in use", formats=True)


def test_encrypted(cluster):
    """A TLS listener without a certificate is rejected."""
    address = f"SSL://127.0.0.1:{cluster.new_broker({}).port}"
    protocols = "SSL:SSL,CONTROLLER:PLAINTEXT"
    broker = cluster.new_broker({"listeners": address, "inter.broker.listener.name": "SSL", "listener.security.protocol.map": protocols})
    check_rejected(cluster, broker, "ssl.keystore.location")


def test_authenticated(cluster):
    """A SASL controller listener without a JAAS config is rejected."""
    broker = cluster.new_broker({"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
                                 "sasl.mechanism.controller.protocol": "PLAIN"})
    check_rejected(cluster, broker, "listener.name.controller.plain.sasl.jaas.config: not set")


def test_no_controller(cluster):
    """Without a controller, the broker waits, logs the reason, and can be stopped."""
    unreachable = f"127.0.0.1:{cluster.port + 99}"
    quorum = {key: value.replace(f"127.0.0.1:{cluster.port}", unreachable) for key, value in cluster.quorum.items()}
    broker = cluster.new_broker(quorum)
    check_rejected(cluster, broker, unreachable, "controller")
    if broker.target == "moldau":
        check("controller" in broker.health(), "the health check does not report the reason")
        broker.stop()
