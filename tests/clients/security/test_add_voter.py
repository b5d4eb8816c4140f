"""`moldau cluster add-voter` on secured clusters. It connects to a broker listener and to a controller listener."""
import subprocess

import pytest

from tests.harness.certificates import Authority
from tests.harness.checks import TIMEOUT, check, equal, settle

pytestmark = pytest.mark.moldau_only("the nodes rely on automatic formatting")

LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret"'


def add_second_voter(world, controller_protocol, only_operation=None):
    """Starts a voter and an observer, and runs the command with the settings of the broker listener."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=2)
    first = cluster.broker(1)
    authority = Authority(cluster.directory / "certificates")
    tls = {"ssl.keystore.type": "PEM", "ssl.keystore.location": str(authority.issue("localhost").both),
           "ssl.truststore.type": "PEM", "ssl.truststore.location": str(authority.certificate)}
    for node in cluster.brokers:
        del node.properties["controller.quorum.voters"]
        node.properties["listeners"] += f",CLIENTS://127.0.0.1:{node.port + 3}"
        node.properties |= {
            "controller.quorum.bootstrap.servers": f"127.0.0.1:{first.port + 1}",
            "listener.security.protocol.map": f"PLAINTEXT:PLAINTEXT,CLIENTS:SASL_SSL,CONTROLLER:{controller_protocol}",
            "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN", "ssl.client.auth": "required", **tls,
            **{f"listener.name.{name}.plain.sasl.jaas.config": f'{LOGIN} user_admin="secret";' for name in ("clients", "controller")}}
        if only_operation:
            node.properties |= {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                                "super.users": "User:ANONYMOUS"}
    cluster.start()
    if only_operation:
        subprocess.run([first.program, "acl", "add", "admin", only_operation, "--cluster", "-b", first.bootstrap], check=True, timeout=TIMEOUT)
        settle(lambda: [node for node in cluster.brokers
                        if b"admin" not in subprocess.check_output([node.program, "acl", "list", "-b", node.bootstrap], timeout=TIMEOUT)])
    settings = {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": f"{LOGIN};", **tls}
    config = cluster.directory / "client.properties"
    config.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return subprocess.run([first.program, "cluster", "add-voter", "2", "-b", f"127.0.0.1:{first.port + 3}", "--command-config", config],
                          capture_output=True, text=True, timeout=TIMEOUT)


@pytest.mark.parametrize("controller_protocol", ["SASL_SSL", "SSL", "PLAINTEXT"])
def test_adds_voter(world, controller_protocol):
    added = add_second_voter(world, controller_protocol)
    equal(added.returncode, 0, added.stderr)
    check("two voters" in added.stdout + added.stderr, added)


def test_password_is_not_sent_without_tls(world):
    added = add_second_voter(world, "SASL_PLAINTEXT")
    check(added.returncode != 0, added)
    check("expects security.protocol=SASL_PLAINTEXT" in added.stderr and "both listeners accept" in added.stderr, added.stderr)


def test_a_failed_handshake_does_not_disable_tls(world):
    added = add_second_voter(world, "PLAINTEXT", only_operation="alter")
    check(added.returncode != 0 and "DESCRIBE_CONFIGS" in added.stderr, added)
