"""Moldau and Apache Kafka brokers and their controller use SASL_SSL for inter-node traffic."""
import socket

from tests.harness.certificates import Authority
from tests.harness.checks import equal
from tests.harness.clients import Record, all_clients

NODE_LOGIN = ('org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="among nodes" '
              'user_node="among nodes";')


def is_open(port):
    try:
        socket.create_connection(("127.0.0.1", port), timeout=1).close()
        return True
    except OSError:
        return False


def enable_sasl_ssl(node, certificates):
    """Secures inter-node traffic on the INTERNAL and CONTROLLER listeners. The plaintext listener remains for the
    test's clients.
    """
    internal = f"INTERNAL://127.0.0.1:{node.port + 5}"
    if node.role == "broker":
        node.properties["listeners"] += f",{internal}"
        node.properties["inter.broker.listener.name"] = "INTERNAL"
    else:
        node.is_responsive = lambda: is_open(node.port)
    server = certificates.issue(f"node-{node.number}")
    node.properties.update({
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL",
        "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.internal.plain.sasl.jaas.config": NODE_LOGIN, "listener.name.controller.plain.sasl.jaas.config": NODE_LOGIN,
        "ssl.keystore.type": "PEM", "ssl.keystore.location": str(server.both),
        "ssl.truststore.type": "PEM", "ssl.truststore.location": str(certificates.certificate),
    })


def test_mixed_cluster(world):
    """Moldau and Apache Kafka brokers replicate and coordinate over SASL_SSL."""
    cluster = world.new_cluster(peers=1, brokers_under_test=2)
    certificates = Authority(world.directory / "certificates")
    for node in (*cluster.controllers, *cluster.brokers):
        enable_sasl_ssl(node, certificates)
    cluster.start()
    cluster.create_topic("shared", [[1, 2, 3], [2, 3, 1], [3, 1, 2]], {"min.insync.replicas": "3"})
    client = all_clients(world.tools)[0]
    sent = [Record(None, str(n).encode(), partition=n % 3) for n in range(300)]
    client.produce(cluster.bootstrap, "shared", sent)
    consumed = client.consume(cluster.bootstrap, "shared", 300, group="readers")
    equal(sorted(int(r.value) for r in consumed), list(range(300)), "the records")
