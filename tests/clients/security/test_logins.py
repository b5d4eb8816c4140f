"""SASL with passwords: PLAIN and SCRAM."""
import socket
import struct
import time

import pytest
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record, all_clients

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")


def test_every_mechanism(world):
    """Every client authenticates with each mechanism, over plaintext and TLS."""
    for listener, protocol in (("SASL", "SASL_PLAINTEXT"), ("SECURE", "SASL_SSL")):
        for mechanism in MECHANISMS:
            clients = all_clients(world.tools, world.security(protocol, mechanism))
            if listener == "SECURE":  # the SASL exchange does not depend on TLS
                clients = clients[MECHANISMS.index(mechanism)::3]
            for client in clients:
                topic = f"{client.name}-{mechanism}-{listener}".lower()
                client.produce(world.at(listener), topic, [Record(b"k", mechanism.encode())])
                consumed = client.consume(world.at(listener), topic, 1)
                equal([r.value for r in consumed], [mechanism.encode()], f"{client.name} with {mechanism} on {listener}")


def test_wrong_password(world):
    """A wrong password is rejected with an authentication error, and an unauthenticated client is not served."""
    for mechanism in MECHANISMS:
        for user, password in (("alice", "wrong"), ("mallory", "any")):
            security = world.security("SASL_PLAINTEXT", mechanism, user, password)
            tool_result = world.command("kafka-topics", "--list", listener="SASL", security=security)
            check(tool_result.code != 0 and "uthentication failed" in tool_result.out + tool_result.err,
                  f"{mechanism} for {user}: code {tool_result.code}, {tool_result.out}{tool_result.err}")
    check(not world.responds_unauthenticated("SASL"), "an unauthenticated client was served")


def test_group_consumer(world):
    """`moldau consume --group` authenticates with a password, and exits if it is rejected."""
    for mechanism in ("PLAIN", "SCRAM-SHA-512"):
        security = world.security("SASL_SSL", mechanism)
        topic = f"for-the-group-{mechanism}".lower()
        all_clients(world.tools, security)[0].produce(world.at("SECURE"), topic, [Record(b"k", b"v")])
        args = ("consume", topic, "--group", f"{mechanism}-group", "--from-beginning", "--until-end")
        result = world.moldau(*args, listener="SECURE", settings=security.for_java())
        equal((result.returncode, result.stdout), (0, "v\n"), f"{mechanism}: {result.stderr}")
        result = world.moldau(*args, "--timeout", "1h", listener="SECURE", settings=world.security("SASL_SSL", mechanism, password="wrong").for_java())
        check(result.returncode == 1 and "cannot authenticate" in result.stderr, f"{mechanism} with a wrong password: {result.returncode}, {result.stderr}")


@pytest.mark.moldau_only("Apache Kafka rejects reauthentication within one second, which librdkafka attempts")
def test_reauthentication(world):
    """A client whose session expires reauthenticates on the same connection without losing records (KIP-368)."""
    security = world.security("SASL_PLAINTEXT", "SCRAM-SHA-256")
    java = all_clients(world.tools, security)[1]
    disconnects, failed = [], []
    producer = Producer({"bootstrap.servers": world.at("SHORT"), "enable.idempotence": True, "error_cb": disconnects.append,
                         **security.for_librdkafka()})
    count, connected_since = 0, None

    def outlives_two_sessions():
        """A client that reauthenticates too slowly is disconnected, which restarts the wait."""
        nonlocal count, connected_since
        sent = time.monotonic()
        producer.produce("reauthenticated", value=str(count).encode(), partition=0, on_delivery=lambda error, _: error and failed.append(error))
        equal((producer.flush(TIMEOUT), failed), (0, []), "unacknowledged and failed records")
        count += 1
        if disconnects or not connected_since:
            disconnects.clear()
            connected_since = time.monotonic()
        return sent - connected_since > 4

    eventually(outlives_two_sessions, "a connection outlives two SASL session lifetimes")
    consumed = java.consume(world.at("SHORT"), "reauthenticated", count)
    equal([int(r.value) for r in consumed], list(range(count)), "the records")


def test_pipelined_logins(world):
    """Nothing is served after a failed authentication, even if a valid attempt is pipelined after it."""
    def frame(api, version, body):
        head = struct.pack(">hhih", api, version, 1, -1)
        return struct.pack(">i", len(head) + len(body)) + head + body

    def login(password):
        token = b"\0alice\0" + password.encode()
        return frame(17, 1, struct.pack(">h", 5) + b"PLAIN") + frame(36, 0, struct.pack(">i", len(token)) + token)

    host, port = world.at("SASL").split(":")
    with socket.create_connection((host, int(port)), timeout=TIMEOUT) as connection:
        connection.sendall(login("wrong") + login(world.passwords["alice"]) + frame(3, 1, struct.pack(">i", 0)))
        responses = b""
        while part := connection.recv(4096):
            responses += part
    sizes = []
    while responses:
        size, = struct.unpack(">i", responses[:4])
        sizes.append(size)
        responses = responses[4 + size:]
    equal(len(sizes), 2, "the responses: to the first handshake and to the wrong password")
