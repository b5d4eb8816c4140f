"""How a broker joins: from a snapshot, and not at all if it must not. A refusal says what to do and changes nothing."""
import time

from tests.harness.checks import check, equal, eventually
from tests.kafka.cluster.test_observes import check_views

OTHER_CLUSTER = "b3RoZXJvdGhlcm90aGVyMQ"
APACHE_KAFKA_TRIES_SECONDS = 8


def content(folder):
    return {str(f.relative_to(folder)): f.read_bytes() for f in folder.rglob("*") if f.is_file() and f.name != ".lock"}


def check_refused(cluster, broker, *words, formats=False):
    """Starts a broker that must not join. Moldau has to say why in these words. The broker may still run afterwards.

    `formats`: only the controllers can refuse it, once it has formatted its directory.
    """
    broker.data.mkdir(parents=True, exist_ok=True)
    cluster.make_whole()
    files, members = content(broker.data), cluster.look().brokers
    broker.launch()
    if broker.target == "moldau":
        eventually(lambda: all(word in broker.said(1000) for word in words), f"the log has the words {words}")
        if not formats:
            equal(content(broker.data), files, "the files in its directory")
    else:
        time.sleep(APACHE_KAFKA_TRIES_SECONDS)
    equal(cluster.look().brokers, members, "the brokers of the cluster")


def test_from_snapshot(cluster):
    """An empty broker begins with a snapshot of the metadata."""
    log = cluster.controller.data / "__cluster_metadata-0"
    cluster.create_topic("many-partitions", [[1, 2]] * 100)

    def start_of_log():
        return min((int(f.name.split("-")[0]) for f in log.glob("*.checkpoint")), default=0)

    # Once a minute, the controller deletes what a snapshot has replaced.
    eventually(start_of_log, "the controller's log begins behind a snapshot")
    cluster.guest.stop()
    cluster.guest.wipe()
    cluster.guest.start()
    check_views(cluster)


def test_other_cluster(cluster):
    """The directory of another cluster is refused."""
    broker = cluster.newcomer({})
    broker.data.mkdir(parents=True)
    (broker.data / "meta.properties").write_text(
        f"version=1\nnode.id={broker.number}\ncluster.id={OTHER_CLUSTER}\ndirectory.id={OTHER_CLUSTER}\n")
    check_refused(cluster, broker, f"belongs to cluster {OTHER_CLUSTER}, not to")


def test_taken_id(cluster):
    """A node id in use is refused."""
    check_refused(cluster, cluster.newcomer({"node.id": "1"}), "node.id=1 is in use", formats=True)


def test_encrypted(cluster):
    """TLS without a certificate is refused."""
    address = f"SSL://127.0.0.1:{cluster.newcomer({}).port}"
    protocols = "SSL:SSL,CONTROLLER:PLAINTEXT"
    broker = cluster.newcomer({"listeners": address, "inter.broker.listener.name": "SSL", "listener.security.protocol.map": protocols})
    check_refused(cluster, broker, "ssl.keystore.location")


def test_authenticated(cluster):
    """Controllers that ask for a login, and none to give, are refused."""
    broker = cluster.newcomer({"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
                               "sasl.mechanism.controller.protocol": "PLAIN"})
    check_refused(cluster, broker, "listener.name.controller.plain.sasl.jaas.config: not set")


def test_no_controller(cluster):
    """Without a controller the broker waits, says so, and can be stopped."""
    nowhere = f"127.0.0.1:{cluster.port + 99}"
    quorum = {key: value.replace(f"127.0.0.1:{cluster.port}", nowhere) for key, value in cluster.quorum.items()}
    broker = cluster.newcomer(quorum)
    check_refused(cluster, broker, nowhere, "controller")
    if broker.target == "moldau":
        check("controller" in broker.health(), "the health check does not name the reason")
        broker.stop()
