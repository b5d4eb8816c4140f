"""Traps in SASL authentication."""
import time

import pytest

from tests.clients.traps.forwarder import Forwarder
from tests.clients.traps.libraries import expect, for_each
from tests.harness.checks import check, equal, eventually

pytestmark = pytest.mark.qualify("installing eight libraries takes minutes")

SASL_HANDSHAKE = 17
SESSION_S = 3


def test_reauthentication(world, libraries):
    """Each library produces until it has renewed a session, or the broker has closed two of its connections."""
    forwarder = Forwarder(world, world.port)
    world.start(libraries, {"connections.max.reauth.ms": str(SESSION_S * 1000)}, advertised_sasl_port=world.port)
    forwarder.target_port = world.sasl_port

    def is_disconnected(library):
        login = world.add_user(library.topic)

        def outcome():
            library.run("send", "order", **login)
            connections = [c for c in forwarder.connections if f"n={library.topic},".encode() in c.sent]
            if any(c.api_keys().count(SASL_HANDSHAKE) > 1 for c in connections):
                return "renews"
            return sum(c.is_closed_by_broker and 0 in c.api_keys() for c in connections) >= 2 and "is disconnected"
        return eventually(outcome, f"the sessions of {library.name} end") == "is disconnected"
    expect("no re-authentication", for_each(libraries, is_disconnected))

    kafka_go = libraries["kafka-go"]
    logins = {"careless": world.add_user("careless") | {"acks": "default"}, "careful": world.add_user("careful")}
    for login in logins.values():
        kafka_go.run("send", "order", **login)
    time.sleep(SESSION_S + 1)
    for name, login in logins.items():
        kafka_go.run("send", f"{name} payment", **login)
    eventually(lambda: kafka_go.run("send", "later", **logins["careless"]) or world.copies(kafka_go.topic, "later"), "a later record is stored")
    equal([world.copies(kafka_go.topic, f"{name} payment") for name in logins], [0, 1], "the records stored with acks=0 and acks=all")

    if world.target == "kafka":
        return
    evidence = {f["severity"]: f["evidence"] for f in world.findings()}
    equal(evidence["critical"], ["Probably kafka-go: no client id, user careless, host 127.0.0.1"], "the producers that lose records")
    check(any(line.startswith("aiokafka: ") for line in evidence["notice"]) and any("user kafka-go," in line for line in evidence["notice"]),
          f"both libraries are reported: {evidence}")


def test_scram(world, libraries):
    """All libraries log in with an unusual name, and with an unusual password."""
    world.start(libraries)
    odd_name, odd_password = world.add_user("CN=shop,O=example"), world.add_user("shop", "no\N{NO-BREAK SPACE}break")

    def failures(login):
        return for_each(libraries, lambda library: library.error_of("send", "order", **login))
    expect("SCRAM user names", failures(odd_name | {"bootstrap_timeout_ms": 5000}))  # kafka-python retries for 30 s
    libraries["kafka-python"].run("send", "order", **odd_name | {"user": "CN=3Dshop=2CO=3Dexample"})
    expect("SCRAM passwords", failures(odd_password))
    libraries["sarama"].run("send", "order", workaround=True, **odd_password)
    equal(set(failures(world.add_user("plain", "no break")).values()), {None}, "the errors with an ASCII password")

    if world.target == "kafka":
        return
    (finding,) = world.findings()
    equal(finding["pitfall"], "SCRAM user names", "the finding")
    check(all(line.startswith("kafka-python: ") and "user CN=shop,O=example," in line for line in finding["evidence"]), f"the evidence: {finding}")
