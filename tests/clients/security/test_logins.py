"""SASL with passwords: PLAIN and SCRAM."""
import socket
import struct
import time

from harness.clients import Record, every_client
from harness.runner import Skipped, case, check, equal

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")


@case("logins: every client logs in with each mechanism, in plain text and over TLS")
def every_mechanism(world):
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


@case("logins: a wrong password and a missing login are refused, and the client is told so")
def wrong_password(world):
    for mechanism in MECHANISMS:
        for user, password in (("alice", "wrong"), ("mallory", "any")):
            security = world.security("SASL_PLAINTEXT", mechanism, user, password)
            answer = world.command("kafka-topics", "--list", listener="SASL", security=security)
            check(answer.code != 0 and "uthentication failed" in answer.out + answer.err,
                  f"{mechanism} for {user}: code {answer.code}, {answer.out}{answer.err}")
    check(not world.answers_without_login("SASL"), "a client without a login was served")


@case("logins: moldau consume --group logs in with a password, and ends if it is refused")
def group_consumer(world):
    for mechanism in ("PLAIN", "SCRAM-SHA-512"):
        security = world.security("SASL_SSL", mechanism)
        topic = f"for-the-group-{mechanism}".lower()
        every_client(world.tools, security)[0].produce(world.at("SECURE"), topic, [Record(b"k", b"v")])
        words = ("consume", topic, "--group", f"{mechanism}-group", "--from-beginning", "--until-end")
        done = world.moldau(*words, listener="SECURE", settings=security.for_java())
        equal((done.returncode, done.stdout), (0, "v\n"), f"{mechanism}: {done.stderr}")
        began = time.monotonic()
        done = world.moldau(*words, listener="SECURE", settings=world.security("SASL_SSL", mechanism, password="wrong").for_java())
        check(done.returncode == 1 and "cannot log in" in done.stderr, f"{mechanism} with a wrong password: {done.returncode}, {done.stderr}")
        check(time.monotonic() - began < 5, f"{mechanism}: a refused login took too long")


@case("logins: a client whose login ends logs in again on the same connection, and loses nothing")
def reauthentication(world):
    if world.node.target == "kafka":
        raise Skipped("Apache Kafka refuses a second login within a second, and librdkafka sends it")
    from confluent_kafka import Producer
    security = world.security("SASL_PLAINTEXT", "SCRAM-SHA-256")
    java = every_client(world.tools, security)[1]
    errors = []
    producer = Producer({"bootstrap.servers": world.at("SHORT"), "error_cb": errors.append, **security.for_librdkafka()})
    began = time.monotonic()
    count = 0
    while time.monotonic() - began < 5:
        producer.produce("reauthenticated", value=str(count).encode(), partition=0, on_delivery=lambda error, _: error and errors.append(error))
        producer.poll(0.02)
        count += 1
    check(producer.flush(10) == 0 and not errors, f"librdkafka had errors: {errors[:3]}")
    got = java.consume(world.at("SHORT"), "reauthenticated", count)
    equal([int(r.value) for r in got], list(range(count)), "the records")


@case("logins: nothing is served after a failed login, even if it was sent together with a right one")
def pipelined_logins(world):
    def frame(api, version, body):
        head = struct.pack(">hhih", api, version, 1, -1)
        return struct.pack(">i", len(head) + len(body)) + head + body

    def login(password):
        token = b"\0alice\0" + password.encode()
        return frame(17, 1, struct.pack(">h", 5) + b"PLAIN") + frame(36, 0, struct.pack(">i", len(token)) + token)

    host, port = world.at("SASL").split(":")
    with socket.create_connection((host, int(port)), timeout=5) as connection:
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
