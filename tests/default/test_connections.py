"""Connection floods and slow clients: the node must enforce its limits, keep its memory bounded and continue to
serve other clients.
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
def raise_open_file_limit():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 16384), hard))


def resident_bytes(node):
    pages = int(pathlib.Path(f"/proc/{node.process.pid}/statm").read_text().split()[1])
    return pages * resource.getpagesize()


def connect(node, source=None, port=None):
    return socket.create_connection(("127.0.0.1", port or node.port), timeout=TIMEOUT, source_address=(source, 0) if source else None)


def round_trip(connection, seconds=TIMEOUT, frame=API_VERSIONS_V0):
    """Returns the response without its size prefix, or None on a timeout or a closed connection."""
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
        response = round_trip(connection, frame=struct.pack(">i", len(frame)) + frame)
    check(response is not None and response[10:12] == b"\0\0", f"{name}={value} was rejected: {response}")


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
        with connect(node) as normal_client:
            check(all(round_trip(normal_client) for _ in range(300)), "a well-behaved client got no response")
        growth = resident_bytes(node) - before
        check(growth < 128 * MiB, f"3,000 slow senders cost {growth // MiB} MiB")
        check(all(is_closed(each) for each in slow[::300]), "a stalled sender is still connected")
        eventually(lambda: node.metric("moldau_refused_total", reason="slow") >= 3000, "every slow sender is counted")
        close_all(slow)


def test_memory_limit(world):
    """At the request memory limit, large requests wait while small requests are still served."""
    with world.start_node(moldau_request_memory_bytes=32 * MiB, moldau_request_receive_timeout_ms=3_600_000) as node:
        before = resident_bytes(node)
        # Each connection sends at most 3.5 of its 4 MiB, so no request ever completes.
        large = [connect(node) for _ in range(200)]
        remaining_bytes = {}
        for each in large:
            each.setblocking(False)
            each.send(struct.pack(">i", 4 * MiB))
            remaining_bytes[each] = 7 * MiB // 2

        def send_more():
            for each in large:
                try:
                    remaining_bytes[each] -= each.send(b"\0" * min(remaining_bytes[each], MiB)) if remaining_bytes[each] else 0
                except BlockingIOError:
                    pass
            with connect(node) as normal_client:
                check(round_trip(normal_client) is not None, "a small request was not served at the memory limit")
            return node.metric("moldau_request_memory_waits_total")

        eventually(send_more, "the metric shows requests waiting for memory")
        for _ in range(40):
            send_more()
        growth = resident_bytes(node) - before
        check(growth < 96 * MiB, f"200 large requests used {growth // MiB} MiB with a limit of 32 MiB")
        print(f"    200 requests of 4 MiB at a limit of 32 MiB: {growth / MiB:.1f} MiB")
        close_all(large)


def test_unauthenticated_connections(world):
    """Unauthenticated connections have their own memory and connection limits, so they cannot starve authenticated
    clients.
    """
    node = world.new_node(moldau_request_memory_bytes=8 * MiB, moldau_connections_max=200, moldau_request_receive_timeout_ms=3_600_000)
    node.properties |= {"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                        "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
                        "listener.name.plaintext.plain.sasl.jaas.config":
                            'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";'}
    node.start()
    unauthenticated = []
    for _ in range(300):
        unauthenticated.append(connect(node))
        unauthenticated[-1].setblocking(False)
        with contextlib.suppress(OSError):
            unauthenticated[-1].send(struct.pack(">i", 500_000) + bytes(499_000))
    check(is_closed(unauthenticated[0]), "the oldest unauthenticated connection was not evicted")
    with connect(node) as user:
        round_trip(user, frame=raw.request(17, 1, raw.string("PLAIN")))
        equal(round_trip(user, frame=raw.request(36, 0, struct.pack(">i", 4) + b"\0a\0b"))[4:6], b"\0\0", "SaslAuthenticate error code")
        check(round_trip(user, frame=raw.request(18, 0, bytes(300_000))) is not None, "a user's large request was not served")
    close_all(unauthenticated)


def test_max_connections(world):
    """max.connections: an excess connection waits until another closes, and a new limit takes effect immediately."""
    with world.start_node(max_connections=50) as node:
        eventually(lambda: node.metric("moldau_connections") == 0, "the harness's own connection is gone")
        connections = [connect(node) for _ in range(50)]
        check(all(round_trip(each) for each in connections), "a connection within the limit was not served")
        waiting_connection = connect(node)
        check(round_trip(waiting_connection, 1) is None, "the 51st connection was served")
        eventually(lambda: node.metric("moldau_connections_held_total", bound="node") == 1, "the limit has blocked one connection")
        connections.pop().close()
        waiting_connection.settimeout(TIMEOUT)
        check(len(waiting_connection.recv(10, socket.MSG_WAITALL)) == 10, "the waiting connection was not served after another closed")
        close_all([waiting_connection, connections.pop()])
        eventually(lambda: node.metric("moldau_connections") == 48, "two connections are closed")
        set_broker_config(node, "max.connections", "60")
        more = [connect(node) for _ in range(12)]
        check(all(round_trip(each) for each in more), "the raised limit did not take effect")
        excess = connect(node)
        check(round_trip(excess, 1) is None, "a connection over the raised limit was served")
        close_all(connections + more + [excess])


def test_listeners(world):
    """Per-listener max.connections: the node closes client connections to make room on the inter-broker listener
    (KIP-402).
    """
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
        check(all(round_trip(each) for each in clients), "a client within the limit was not served")
        brokers = [connect(node, port=port + 3) for _ in range(3)]
        check(all(round_trip(each) for each in brokers), "a broker could not connect while clients used all connection slots")
        eventually(lambda: node.metric("moldau_connections_closed_for_others_total") == 3, "three clients were evicted")
        eventually(lambda: sum(is_closed(each, 0.01) for each in clients) == 3, "three clients are closed")
        fourth = connect(node, port=port + 3)
        check(round_trip(fourth, 1) is None, "the per-listener limit is not enforced")
        eventually(lambda: node.metric("moldau_connections_held_total", bound="listener") == 1, "the limit has blocked one connection")
        close_all(clients + brokers + [fourth])


def test_max_connections_per_ip(world):
    """max.connections.per.ip closes excess connections, unless an override allows more."""
    with world.start_node(**{"max.connections.per.ip": 5, "max.connections.per.ip.overrides": "127.0.0.2:8"}) as node:
        eventually(lambda: node.metric("moldau_connections") == 0, "the harness's own connection is gone")
        first = [connect(node) for _ in range(5)]
        check(all(round_trip(each) for each in first), "a connection within the limit was not served")
        check(is_closed(connect(node)), "the sixth connection from one address stayed open")
        other = [connect(node, "127.0.0.2") for _ in range(8)]
        check(all(round_trip(each) for each in other), "the override did not take effect")
        check(is_closed(connect(node, "127.0.0.2")), "a connection over the overridden limit stayed open")
        equal(node.metric("moldau_connections_refused_total"), 2.0, "rejected connections")
        close_all(first + other)


def test_creation_rate(world):
    """max.connection.creation.rate accepts a burst and delays the rest."""
    # The backlog must hold all connections: the kernel retries a dropped SYN after a second, which would look like
    # throttling.
    with world.start_node(max_connection_creation_rate=20, socket_listen_backlog_size=300) as node:
        node.freeze()  # so that all connections arrive together, however slow this client is
        burst_connections = [connect(node) for _ in range(260)]
        started = time.monotonic()
        node.thaw()
        check(all(round_trip(each) for each in burst_connections), "the rate limit rejected a connection instead of delaying it")
        elapsed = time.monotonic() - started
        check(elapsed > 2.5, f"260 connections at 20 a second with a burst of 200 took only {elapsed:.1f} s")
        check(node.metric("moldau_connections_held_total", bound="rate") > 0, "the metric shows no throttled connections")
        close_all(burst_connections)


def test_api_versions_during_authentication(world):
    """Only SaslAuthenticate may follow SaslHandshake. As in Kafka, the client gets an error before the connection is
    closed.
    """
    node = world.new_node()
    node.properties["listeners"] += f",USERS://127.0.0.1:{node.port + 3}"
    node.properties["advertised.listeners"] = node.properties["listeners"]
    node.properties["listener.security.protocol.map"] += ",USERS:SASL_PLAINTEXT"
    node.properties["listener.name.users.sasl.enabled.mechanisms"] = "SCRAM-SHA-256"
    node.start()
    with raw.Connection(node.port + 3) as connection:
        connection.send(raw.request(SASL_HANDSHAKE, 1, raw.string("SCRAM-SHA-256")) + API_VERSIONS_V0)
        errors = [response and struct.unpack_from(">h", response, 4)[0] for response in (connection.receive() for _ in range(3))]
    equal(errors, [0, ILLEGAL_SASL_STATE, None], "response error codes, followed by a disconnect")
