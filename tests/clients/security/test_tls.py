"""TLS with certificates on both sides. The node's own is replaced while clients are connected."""
import socket
import ssl

from confluent_kafka import Producer

from tests.harness.certificates import openssl
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record, Security, every_client


def with_certificate(world, name="alice"):
    issued = world.certificates.issue(name)
    return Security("SSL", ca=world.certificates.certificate, certificate=issued.certificate, key=issued.key)


def shown_certificate(world, security, version=ssl.TLSVersion.TLSv1_3):
    """What the node shows to a client that has this version alone."""
    context = ssl.create_default_context(cafile=security.ca)
    context.load_cert_chain(security.certificate, security.key)
    context.minimum_version = context.maximum_version = version
    host, port = world.at("TLS").split(":")
    with context.wrap_socket(socket.create_connection((host, int(port)), timeout=TIMEOUT), server_hostname=host) as connection:
        return connection.getpeercert()["serialNumber"]


def test_mutual(world):
    """Every client shows its certificate, and a client without one is refused."""
    security = with_certificate(world)
    for client in every_client(world.tools, security):
        client.produce(world.at("TLS"), f"{client.name}-mutual", [Record(b"k", b"v" * 100_000)])
        got = client.consume(world.at("TLS"), f"{client.name}-mutual", 1)
        equal([len(r.value) for r in got], [100_000], client.name)
    answer = world.command("kafka-topics", "--list", listener="TLS", security=world.security("SSL"), seconds=10)
    check(answer.code != 0, "a client without a certificate was served")


def test_certificate_for_another_purpose(world):
    """The request names the trusted authorities, so a Java client does not show a certificate that would be refused."""
    store = world.folder / "web.pem"
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=web", "-keyout", store,
            "-out", store)
    world.node = world.new_node()
    world.node.properties |= world.server_properties(world.node.port) | {"listener.name.tls.ssl.client.auth": "requested"}
    world.node.start()
    settings = world.security("SSL").for_java() | {"ssl.keystore.type": "PEM", "ssl.keystore.location": store}
    properties = world.folder / "client.properties"
    properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    world.tools.run("kafka-topics", "--bootstrap-server", world.at("TLS"), "--command-config", properties, "--list").ok()


def test_rotation(world):
    """A new certificate counts for new connections, with TLS 1.2 and 1.3, and open ones go on."""
    security = with_certificate(world, "bob")
    errors = []
    producer = Producer({"bootstrap.servers": world.at("TLS"), "error_cb": errors.append, **security.for_librdkafka()})

    def produce():
        producer.produce("rotated", b"v", on_delivery=lambda error, _: error and errors.append(error))
        check(producer.flush(TIMEOUT) == 0 and not errors, f"librdkafka had errors: {errors[:3]}")

    produce()
    before = shown_certificate(world, security)
    world.make_tls_store()
    # The same path again: so Apache Kafka learns that the file has changed.
    world.tools.run("kafka-configs", "--bootstrap-server", world.node.bootstrap, "--alter", "--entity-type", "brokers", "--entity-name", "1",
                    "--add-config", f"listener.name.tls.ssl.keystore.location={world.tls_store}").ok()
    eventually(lambda: shown_certificate(world, security) != before, "the node shows its new certificate")
    equal(shown_certificate(world, security, ssl.TLSVersion.TLSv1_2), shown_certificate(world, security), "with TLS 1.2")
    produce()


def test_bad_settings(world):
    """A change of settings that cannot work is refused, and later ones apply."""
    def alter(setting):
        return world.tools.run("kafka-configs", "--bootstrap-server", world.node.bootstrap, "--alter", "--entity-type", "brokers", "--entity-name", "1",
                               "--add-config", f"listener.name.tls.{setting}")

    refused = alter("ssl.keystore.location=/no/such/store.p12")
    check(refused.code != 0 and "/no/such/store.p12" in refused.out + refused.err, f"a store that is not there was accepted: {refused.out}")
    equal(alter("ssl.client.auth=none").code, 0, "a change after the refused one")
    eventually(lambda: world.command("kafka-topics", "--list", listener="TLS", security=world.security("SSL"), seconds=10).code == 0,
               "clients without a certificate are served")
    equal(alter("ssl.client.auth=required").code, 0, "the change back")
    eventually(lambda: world.command("kafka-topics", "--list", listener="TLS", security=world.security("SSL"), seconds=10).code != 0,
               "clients without a certificate are refused again")
