"""Mutual TLS, and rotation of the node's certificate while clients are connected."""
import socket
import ssl

from confluent_kafka import Producer

from tests.harness.certificates import openssl
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record, Security, all_clients


def with_certificate(world, name="alice"):
    issued = world.certificates.issue(name)
    return Security("SSL", ca=world.certificates.certificate, certificate=issued.certificate, key=issued.key)


def presented_certificate(world, security, version=ssl.TLSVersion.TLSv1_3):
    """Returns the serial number of the certificate that the node presents with this TLS version."""
    context = ssl.create_default_context(cafile=security.ca)
    context.load_cert_chain(security.certificate, security.key)
    context.minimum_version = context.maximum_version = version
    host, port = world.at("TLS").split(":")
    with context.wrap_socket(socket.create_connection((host, int(port)), timeout=TIMEOUT), server_hostname=host) as connection:
        return connection.getpeercert()["serialNumber"]


def test_mutual(world):
    """Every client authenticates with a certificate, and a client without a certificate is rejected."""
    security = with_certificate(world)
    for client in all_clients(world.tools, security):
        client.produce(world.at("TLS"), f"{client.name}-mutual", [Record(b"k", b"v" * 100_000)])
        consumed = client.consume(world.at("TLS"), f"{client.name}-mutual", 1)
        equal([len(r.value) for r in consumed], [100_000], client.name)
    result = world.command("kafka-topics", "--list", listener="TLS", security=world.security("SSL"), seconds=10)
    check(result.code != 0, "a client without a certificate was served")


def test_certificate_for_another_purpose(world):
    """The CertificateRequest lists the trusted CAs, so a Java client does not present a certificate that would be
    rejected.
    """
    store = world.directory / "web.pem"
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=web", "-keyout", store,
            "-out", store)
    world.node = world.new_node()
    world.node.properties |= world.server_properties(world.node.port) | {"listener.name.tls.ssl.client.auth": "requested"}
    world.node.start()
    settings = world.security("SSL").for_java() | {"ssl.keystore.type": "PEM", "ssl.keystore.location": store}
    properties = world.directory / "client.properties"
    properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    world.tools.run("kafka-topics", "--bootstrap-server", world.at("TLS"), "--command-config", properties, "--list").ok()


def test_rotation(world):
    """A rotated certificate applies to new TLS 1.2 and 1.3 connections, and existing connections stay open."""
    security = with_certificate(world, "bob")
    errors = []
    producer = Producer({"bootstrap.servers": world.at("TLS"), "error_cb": errors.append, **security.for_librdkafka()})

    def produce():
        producer.produce("rotated", b"v", on_delivery=lambda error, _: error and errors.append(error))
        check(producer.flush(TIMEOUT) == 0 and not errors, f"librdkafka had errors: {errors[:3]}")

    produce()
    before = presented_certificate(world, security)
    world.make_tls_store()
    # Setting the same path again makes Apache Kafka reload the file.
    world.tools.run("kafka-configs", "--bootstrap-server", world.node.bootstrap, "--alter", "--entity-type", "brokers", "--entity-name", "1",
                    "--add-config", f"listener.name.tls.ssl.keystore.location={world.tls_store}").ok()
    eventually(lambda: presented_certificate(world, security) != before, "the node presents its new certificate")
    equal(presented_certificate(world, security, ssl.TLSVersion.TLSv1_2), presented_certificate(world, security), "with TLS 1.2")
    produce()


def test_bad_settings(world):
    """An invalid config change is rejected, and later changes still apply."""
    def alter(setting):
        return world.tools.run("kafka-configs", "--bootstrap-server", world.node.bootstrap, "--alter", "--entity-type", "brokers", "--entity-name", "1",
                               "--add-config", f"listener.name.tls.{setting}")

    rejected = alter("ssl.keystore.location=/no/such/store.p12")
    check(rejected.code != 0 and "/no/such/store.p12" in rejected.out + rejected.err, f"a missing keystore was accepted: {rejected.out}")
    equal(alter("ssl.client.auth=none").code, 0, "a change after the rejected change")
    eventually(lambda: world.command("kafka-topics", "--list", listener="TLS", security=world.security("SSL"), seconds=10).code == 0,
               "clients without a certificate are served")
    equal(alter("ssl.client.auth=required").code, 0, "reverting the change")
    eventually(lambda: world.command("kafka-topics", "--list", listener="TLS", security=world.security("SSL"), seconds=10).code != 0,
               "clients without a certificate are rejected again")
