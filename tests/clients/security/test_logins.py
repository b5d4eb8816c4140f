"""SASL with passwords: PLAIN and SCRAM."""
import socket
import struct
import time

import pytest
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record, every_client

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")


def test_every_mechanism(world):
    """Every client logs in with each mechanism, in plain text and over TLS."""
    for listener, protocol in (("SASL", "SASL_PLAINTEXT"), ("SECURE", "SASL_SSL")):
        for mechanism in MECHANISMS:
            clients = every_client(world.tools, world.security(protocol, mechanism))
            if listener == "SECURE":  # what a client does for a mechanism does not depend on TLS
                clients = clients[MECHANISMS.index(mechanism)::3]
            for client in clients:
                topic = f"{client.name}-{mechanism}-{listener}".lower()
                client.produce(world.at(listener), topic, [Record(b"k", mechanism.encode())])
                got = client.consume(world.at(listener), topic, 1)
                equal([r.value for r in got], [mechanism.encode()], f"{client.name} with {mechanism} on {listener}")


def test_wrong_password(world):
    """A wrong password and a missing login are refused, and the client is told so."""
    for mechanism in MECHANISMS:
        for user, password in (("alice", "wrong"), ("mallory", "any")):
            security = world.security("SASL_PLAINTEXT", mechanism, user, password)
            answer = world.command("kafka-topics", "--list", listener="SASL", security=security)
            check(answer.code != 0 and "uthentication failed" in answer.out + answer.err,
                  f"{mechanism} for {user}: code {answer.code}, {answer.out}{answer.err}")
    check(not world.answers_without_login("SASL"), "a client without a login was served")


def test_group_consumer(world):
    """moldau consume --group logs in with a password, and ends if it is refused."""
    for mechanism in ("PLAIN", "SCRAM-SHA-512"):
        security = world.security("SASL_SSL", mechanism)
        topic = f"for-the-group-{mechanism}".lower()
        every_client(world.tools, security)[0].produce(world.at("SECURE"), topic, [Record(b"k", b"v")])
        words = ("consume", topic, "--group", f"{mechanism}-group", "--from-beginning", "--until-end")
        done = world.moldau(*words, listener="SECURE", settings=security.for_java())
        equal((done.returncode, done.stdout), (0, "v\n"), f"{mechanism}: {done.stderr}")
        done = world.moldau(*words, "--timeout", "1h", listener="SECURE", settings=world.security("SASL_SSL", mechanism, password="wrong").for_java())
        check(done.returncode == 1 and "cannot log in" in done.stderr, f"{mechanism} with a wrong password: {done.returncode}, {done.stderr}")


@pytest.mark.moldau_only("Apache Kafka refuses a second login within a second, and librdkafka sends it")
def test_reauthentication(world):
    """A client whose login ends logs in again on the same connection, and loses nothing."""
    security = world.security("SASL_PLAINTEXT", "SCRAM-SHA-256")
    java = every_client(world.tools, security)[1]
    disconnects, failed = [], []
    producer = Producer({"bootstrap.servers": world.at("SHORT"), "enable.idempotence": True, "error_cb": disconnects.append,
                         **security.for_librdkafka()})
    count, connected_since = 0, None

    def outlives_two_logins():
        """A client that is too slow to log in again in time is disconnected. Then the wait begins again."""
        nonlocal count, connected_since
        sent = time.monotonic()
        producer.produce("reauthenticated", value=str(count).encode(), partition=0, on_delivery=lambda error, _: error and failed.append(error))
        equal((producer.flush(TIMEOUT), failed), (0, []), "records without a response, and those that failed")
        count += 1
        if disconnects or not connected_since:
            disconnects.clear()
            connected_since = time.monotonic()
        return sent - connected_since > 4

    eventually(outlives_two_logins, "a connection is used for twice the time of a login")
    got = java.consume(world.at("SHORT"), "reauthenticated", count)
    equal([int(r.value) for r in got], list(range(count)), "the records")


def test_pipelined_logins(world):
    """Nothing is served after a failed login, even if it was sent together with a right one."""
    def frame(api, version, body):
        head = struct.pack(">hhih", api, version, 1, -1)
        return struct.pack(">i", len(head) + len(body)) + head + body

    def login(password):
        token = b"\0alice\0" + password.encode()
        return frame(17, 1, struct.pack(">h", 5) + b"PLAIN") + frame(36, 0, struct.pack(">i", len(token)) + token)

    host, port = world.at("SASL").split(":")
    with socket.create_connection((host, int(port)), timeout=TIMEOUT) as connection:
        connection.sendall(login("wrong") + login(world.passwords["alice"]) + frame(3, 1, struct.pack(">i", 0)))
        answers = b""
        while part := connection.recv(4096):
            answers += part
    sizes = []
    while answers:
        size, = struct.unpack(">i", answers[:4])
        sizes.append(size)
        answers = answers[4 + size:]
    equal(len(sizes), 2, "the answers: to the first handshake, and to the wrong password")
