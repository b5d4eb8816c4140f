"""Brokers of both kinds and their controller talk SASL over TLS among themselves."""
import socket

from tests.harness.certificates import Authority
from tests.harness.checks import equal
from tests.harness.clients import Record, every_client

NODE_LOGIN = ('org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="among nodes" '
              'user_node="among nodes";')


def is_open(port):
    try:
        socket.create_connection(("127.0.0.1", port), timeout=1).close()
        return True
    except OSError:
        return False


def protect(node, certificates):
    """The node keeps its plain listener for this test. Other nodes use INTERNAL, and all use CONTROLLER."""
    internal = f"INTERNAL://127.0.0.1:{node.port + 5}"
    if node.role == "broker":
        node.properties["listeners"] += f",{internal}"
        node.properties["inter.broker.listener.name"] = "INTERNAL"
    else:
        node.answers = lambda: is_open(node.port)
    server = certificates.issue(f"node-{node.number}")
    node.properties.update({
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL",
        "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.internal.plain.sasl.jaas.config": NODE_LOGIN, "listener.name.controller.plain.sasl.jaas.config": NODE_LOGIN,
        "ssl.keystore.type": "PEM", "ssl.keystore.location": str(server.both),
        "ssl.truststore.type": "PEM", "ssl.truststore.location": str(certificates.certificate),
    })


def test_mixed_cluster(world):
    """Brokers of Moldau and Apache Kafka replicate and coordinate over SASL_SSL."""
    cluster = world.new_cluster(peers=1, guests=2)
    certificates = Authority(world.folder / "certificates")
    for node in (*cluster.controllers, *cluster.brokers):
        protect(node, certificates)
    cluster.start()
    cluster.create_topic("shared", [[1, 2, 3], [2, 3, 1], [3, 1, 2]], {"min.insync.replicas": "3"})
    client = every_client(world.tools)[0]
    sent = [Record(None, str(n).encode(), partition=n % 3) for n in range(300)]
    client.produce(cluster.bootstrap, "shared", sent)
    got = client.consume(cluster.bootstrap, "shared", 300, group="readers")
    equal(sorted(int(r.value) for r in got), list(range(300)), "the records")
