"""Opens too many, too fast and too slow connections to a node, and checks that its limits hold, its memory stays bounded, and it still serves other
clients.
"""
import contextlib
import pathlib
import resource
import socket
import struct
import time

import pytest

from tests.harness import raw
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import API_VERSIONS_V0

MiB = 1 << 20
SASL_HANDSHAKE, ILLEGAL_SASL_STATE = 17, 34


@pytest.fixture(autouse=True)
def many_descriptors():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 16384), hard))


def resident_bytes(node):
    pages = int(pathlib.Path(f"/proc/{node.process.pid}/statm").read_text().split()[1])
    return pages * resource.getpagesize()


def connect(node, source=None, port=None):
    return socket.create_connection(("127.0.0.1", port or node.port), timeout=TIMEOUT, source_address=(source, 0) if source else None)


def ask(connection, seconds=TIMEOUT, frame=API_VERSIONS_V0):
    """Returns the response from the correlation id on, or None after a timeout or if the connection is closed."""
    connection.settimeout(seconds)
    try:
        connection.sendall(frame)
        head = connection.recv(4, socket.MSG_WAITALL)
        return connection.recv(struct.unpack(">i", head)[0], socket.MSG_WAITALL) if len(head) == 4 else None
    except OSError:
        return None


def is_closed(connection, seconds=TIMEOUT):
    connection.settimeout(seconds)
    try:
        return connection.recv(1) == b""
    except TimeoutError:
        return False
    except OSError:
        return True


def set_broker_config(node, name, value):
    def text(s):
        return bytes([len(s) + 1]) + s.encode()
    body = b"\2" + b"\4" + text("") + b"\2" + text(name) + b"\0" + text(value) + b"\0" + b"\0" + b"\0" + b"\0"
    frame = struct.pack(">hhihb", 44, 1, 1, -1, 0) + body
    with connect(node) as connection:
        answer = ask(connection, frame=struct.pack(">i", len(frame)) + frame)
    check(answer is not None and answer[10:12] == b"\0\0", f"{name}={value} was not taken: {answer}")


def close_all(connections):
    for each in connections:
        each.close()


def test_slow_senders(world):
    """Three thousand clients that send only a few bytes cost little memory, and others are served meanwhile."""
    with world.start_node(moldau_request_receive_timeout_ms=8000, socket_listen_backlog_size=3100) as node:
        before = resident_bytes(node)
        slow = []
        for _ in range(3000):
            slow.append(connect(node))
            slow[-1].sendall(struct.pack(">i", 50 * MiB) + b"\0" * 20)
        with connect(node) as honest:
            check(all(ask(honest) for _ in range(300)), "an honest client was not answered")
        grown = resident_bytes(node) - before
        check(grown < 128 * MiB, f"3,000 slow senders cost {grown // MiB} MiB")
        check(all(is_closed(each) for each in slow[::300]), "a sender that stopped is still connected")
        eventually(lambda: node.metric("moldau_refused_total", reason="slow") >= 3000, "every slow sender is counted")
        close_all(slow)


def test_memory_limit(world):
    """At the limit, large requests wait and small ones do not."""
    with world.start_node(moldau_request_memory_bytes=32 * MiB, moldau_request_receive_timeout_ms=3_600_000) as node:
        before = resident_bytes(node)
        # Each sends at most 3.5 of its 4 MiB, so that no request is ever complete.
        large = [connect(node) for _ in range(200)]
        left = {}
        for each in large:
            each.setblocking(False)
            each.send(struct.pack(">i", 4 * MiB))
            left[each] = 7 * MiB // 2

        def send_more():
            for each in large:
                try:
                    left[each] -= each.send(b"\0" * min(left[each], MiB)) if left[each] else 0
                except BlockingIOError:
                    pass
            with connect(node) as honest:
                check(ask(honest) is not None, "a small request was not served at the memory limit")
            return node.metric("moldau_request_memory_waits_total")

        eventually(send_more, "a metric says that requests wait for memory")
        for _ in range(40):
            send_more()
        grown = resident_bytes(node) - before
        check(grown < 96 * MiB, f"200 large requests cost {grown // MiB} MiB with a limit of 32")
        print(f"    200 requests of 4 MiB at a limit of 32 MiB: {grown / MiB:.1f} MiB")
        close_all(large)


def test_connections_without_a_login(world):
    """They have memory and places of their own, so they take none from a user."""
    node = world.new_node(moldau_request_memory_bytes=8 * MiB, moldau_connections_max=200, moldau_request_receive_timeout_ms=3_600_000)
    node.properties |= {"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                        "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
                        "listener.name.plaintext.plain.sasl.jaas.config":
                            'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";'}
    node.start()
    strangers = []
    for _ in range(300):
        strangers.append(connect(node))
        strangers[-1].setblocking(False)
        with contextlib.suppress(OSError):
            strangers[-1].send(struct.pack(">i", 500_000) + bytes(499_000))
    check(is_closed(strangers[0]), "the oldest connection without a login keeps its place")
    with connect(node) as user:
        ask(user, frame=raw.request(17, 1, raw.string("PLAIN")))
        equal(ask(user, frame=raw.request(36, 0, struct.pack(">i", 4) + b"\0a\0b"))[4:6], b"\0\0", "the error of the login")
        check(ask(user, frame=raw.request(18, 0, bytes(300_000))) is not None, "a user's large request was not served")
    close_all(strangers)


def test_max_connections(world):
    """max.connections: one more connection waits until another closes, and a changed limit applies at once."""
    with world.start_node(max_connections=50) as node:
        eventually(lambda: node.metric("moldau_connections") == 0, "the harness's own connection is gone")
        open_ones = [connect(node) for _ in range(50)]
        check(all(ask(each) for each in open_ones), "a connection within the bound was not served")
        late = connect(node)
        check(ask(late, 1) is None, "the 51st connection was served")
        eventually(lambda: node.metric("moldau_connections_held_total", bound="node") == 1, "the bound has held once")
        open_ones.pop().close()
        late.settimeout(TIMEOUT)
        check(len(late.recv(10, socket.MSG_WAITALL)) == 10, "the waiting connection was not served when another had gone")
        close_all([late, open_ones.pop()])
        eventually(lambda: node.metric("moldau_connections") == 48, "two connections are gone")
        set_broker_config(node, "max.connections", "60")
        more = [connect(node) for _ in range(12)]
        check(all(ask(each) for each in more), "the raised bound does not count")
        beyond = connect(node)
        check(ask(beyond, 1) is None, "a connection beyond the raised bound was served")
        close_all(open_ones + more + [beyond])


def test_listeners(world):
    """max.connections of a listener: the node closes client connections to make room on the inter-broker listener (KIP-402)."""
    node = world.new_node()
    port = node.port
    node.properties |= {"listeners": f"PLAINTEXT://127.0.0.1:{port},INTERNAL://127.0.0.1:{port + 3},CONTROLLER://127.0.0.1:{port + 1}",
                       "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port},INTERNAL://127.0.0.1:{port + 3},CONTROLLER://127.0.0.1:{port + 1}",
                       "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
                       "inter.broker.listener.name": "INTERNAL", "max.connections": 20, "listener.name.internal.max.connections": 3}
    node.start()
    with node:
        eventually(lambda: node.metric("moldau_connections") == 0, "the harness's own connection is gone")
        clients = [connect(node) for _ in range(20)]
        check(all(ask(each) for each in clients), "a client within the bound was not served")
        brokers = [connect(node, port=port + 3) for _ in range(3)]
        check(all(ask(each) for each in brokers), "a broker was not let in when clients had taken every place")
        eventually(lambda: node.metric("moldau_connections_closed_for_others_total") == 3, "three clients made room")
        eventually(lambda: sum(is_closed(each, 0.01) for each in clients) == 3, "three clients are closed")
        fourth = connect(node, port=port + 3)
        check(ask(fourth, 1) is None, "the listener's own bound does not hold")
        eventually(lambda: node.metric("moldau_connections_held_total", bound="listener") == 1, "the bound has held once")
        close_all(clients + brokers + [fourth])


def test_per_address(world):
    """max.connections.per.ip closes surplus connections, except where an override allows more."""
    with world.start_node(**{"max.connections.per.ip": 5, "max.connections.per.ip.overrides": "127.0.0.2:8"}) as node:
        eventually(lambda: node.metric("moldau_connections") == 0, "the harness's own connection is gone")
        first = [connect(node) for _ in range(5)]
        check(all(ask(each) for each in first), "a connection within the bound was not served")
        check(is_closed(connect(node)), "the sixth connection of an address stays")
        other = [connect(node, "127.0.0.2") for _ in range(8)]
        check(all(ask(each) for each in other), "the override does not count")
        check(is_closed(connect(node, "127.0.0.2")), "a connection beyond the override stays")
        equal(node.metric("moldau_connections_refused_total"), 2.0, "connections refused")
        close_all(first + other)


def test_creation_rate(world):
    """max.connection.creation.rate accepts a burst and delays the rest."""
    # The backlog must hold all of them: the kernel retries a dropped SYN after a second, which alone would delay them.
    with world.start_node(max_connection_creation_rate=20, socket_listen_backlog_size=300) as node:
        node.freeze()  # so that all arrive at once, however slow this client is
        many = [connect(node) for _ in range(260)]
        started = time.monotonic()
        node.thaw()
        check(all(ask(each) for each in many), "a connection was refused by the rate, not delayed")
        taken = time.monotonic() - started
        check(taken > 2.5, f"260 connections at 20 a second with a burst of 200 took only {taken:.1f} s")
        check(node.metric("moldau_connections_held_total", bound="rate") > 0, "no metric says that the rate held")
        close_all(many)


def test_api_versions_during_a_login(world):
    """After SaslHandshake only SaslAuthenticate may come. As with Kafka, the client learns why its connection is closed."""
    node = world.new_node()
    node.properties["listeners"] += f",USERS://127.0.0.1:{node.port + 3}"
    node.properties["advertised.listeners"] = node.properties["listeners"]
    node.properties["listener.security.protocol.map"] += ",USERS:SASL_PLAINTEXT"
    node.properties["listener.name.users.sasl.enabled.mechanisms"] = "SCRAM-SHA-256"
    node.start()
    with raw.Connection(node.port + 3) as connection:
        connection.send(raw.request(SASL_HANDSHAKE, 1, raw.string("SCRAM-SHA-256")) + API_VERSIONS_V0)
        errors = [response and struct.unpack_from(">h", response, 4)[0] for response in (connection.answer() for _ in range(3))]
    equal(errors, [0, ILLEGAL_SASL_STATE, None], "the errors of the responses, and the end")
