"""A node with a 512 MiB memory limit stays within it under every kind of memory pressure, and still serves an
ordinary client.
"""
import concurrent.futures
import contextlib
import gzip
import resource
import socket
import struct

import pytest

from tests.harness import messages, raw
from tests.harness.checks import check, equal, eventually

MiB = 1 << 20
LIMIT = 512 * MiB
MESSAGE_TOO_LARGE, COORDINATOR_LOAD_IN_PROGRESS, NOT_ENOUGH_REPLICAS, INVALID_GROUP_ID = 10, 14, 19, 24


def compressed(record):
    return raw.batch(count=1, attributes=1, payload=gzip.compress(record))


def fetch(topic, partitions, session_epoch):
    """Builds a Fetch request that waits for records that never arrive."""
    partition_data = b"".join(struct.pack(">iqqi", index, 0, 0, MiB) for index in partitions)
    return raw.request(1, 7, struct.pack(">iiiibiii", -1, 3_600_000, 1 << 30, MiB, 0, 0, session_epoch, 1) + raw.string(topic) +
                       struct.pack(">i", len(partitions)) + partition_data + struct.pack(">i", 0))


def describe_configs(count):
    return raw.request(32, 3, struct.pack(">i", count) + (b"\4" + raw.string("1") + struct.pack(">i", -1)) * count + b"\1\1")


def commit(node, group, partitions, metadata=""):
    """Commits offsets for the group and returns the set of OffsetCommit error codes."""
    raw.round_trip(node.port, raw.request(10, 0, raw.string("group")))
    offsets = b"".join(struct.pack(">iq", index, 0) + raw.string(metadata) for index in partitions)
    response = raw.round_trip(node.port, raw.request(8, 2, raw.string(group) + struct.pack(">i", -1) + raw.string("") + struct.pack(">qi", -1, 1) +
                                                     raw.string("topic") + struct.pack(">i", len(partitions)) + offsets))
    return {error for _, error in struct.iter_unpack(">ih", response[-6 * len(partitions):])}


def wait_until_served(node, api, connections, count_before=0):
    """Waits until the node has served the request on each connection, and leaves the responses unread."""
    for connection in connections:
        with contextlib.suppress(ConnectionResetError):  # the node may close it for holding an unsent response
            connection.socket.recv(1, socket.MSG_PEEK)
    # The node's console samples groups with the same requests, so the count may be higher.
    eventually(lambda: node.metric("moldau_requests_total", api=api) >= count_before + len(connections), "all requests are served")


def check_peak(node):
    peak = node.peak_mib() << 20
    print(f"    peak memory: {peak // MiB} MiB")
    check(peak < LIMIT, f"peak memory was {peak // MiB} MiB")


@pytest.mark.qualify("it keeps both cores busy for a minute")
def test_combined_memory_pressure(world):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    world.shards = None
    node = world.node = world.start_node(moldau_memory_limit_bytes=LIMIT, moldau_request_receive_timeout_ms=3_600_000)
    decompressing_topics = {"compacted": {"cleanup_policy": "compact"}, "recompressed": {"compression_type": "lz4"},
                            "delayed": {"moldau_schedule_target": "target"}}
    world.create("target", 8)
    world.create("plain")
    world.create("idle")
    for topic, configs in decompressing_topics.items():
        world.create(topic, 8, **configs)
    many_headers = compressed(raw.record(headers=raw.varint(7_000_000) + b"\0\1" * 7_000_000))
    too_large = compressed(raw.record(bytes(100 * MiB)))
    frames = [fetch("idle", [0] * 30_000, -1)] * 40 + [fetch("n" * 30_000, range(50_000), 0)] * 10
    frames += [fetch("unknown", range(10_000), 0)] * 40 + [describe_configs(1000)] * 20
    frames += [raw.produce_frame(topic, partition, batch) for topic in decompressing_topics for partition in range(8)
               for batch in (many_headers, too_large)]
    frames += [struct.pack(">i", 50 * MiB) + bytes(49 * MiB)] * 20

    with contextlib.ExitStack() as stack:
        def send(frame):
            """Sends a frame on a new connection that stays open and never reads."""
            connection = stack.enter_context(raw.Connection(node.port))
            connection.socket.settimeout(1)
            with contextlib.suppress(OSError):  # the node may close the connection or apply backpressure
                connection.send(frame)

        for _ in range(1500):
            send(struct.pack(">i", 16_000) + bytes(15_000))
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            list(pool.map(send, frames))
        equal(raw.produce(node.port, "plain", raw.batch()).error, 0, "error code for an ordinary record under memory pressure")
        eventually(lambda: node.metric("moldau_requests_total", api="Produce") >= 20, "the node is processing the compressed batches")
        check(node.metric("moldau_refused_total", reason="memory") > 0, "no connection was closed for using too much memory")

    for topic in decompressing_topics:
        equal(raw.produce(node.port, topic, many_headers).error, 0, f"the error for 14 MB of headers in {topic}")
        equal(raw.produce(node.port, topic, too_large).error, MESSAGE_TOO_LARGE, f"the error for 100 MiB in {topic}")
    equal(raw.produce(node.port, "plain", too_large).error, 0, "the error for 100 MiB in a topic that stores batches unchanged")
    check_peak(node)


def test_concurrent_offset_fetches_for_large_group(world):
    world.shards = None
    node = world.node = world.start_node(moldau_memory_limit_bytes=LIMIT)
    world.create("topic", 250)
    eventually(lambda: not any(commit(node, "group", range(250), "m" * 4000)), "the offsets are committed")
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(raw.Connection(node.port)) for _ in range(600)]
        eventually(lambda: node.metric("moldau_connections") >= 600, "all clients are connected")
        node.freeze()
        for reader in readers:
            reader.send(raw.request(9, 2, raw.string("group") + struct.pack(">i", -1)))
        node.thaw()
        wait_until_served(node, "OffsetFetch", readers)
    check_peak(node)


def test_metrics_scrape_with_many_offsets(world):
    world.shards = None
    node = world.node = world.start_node(moldau_memory_limit_bytes=LIMIT)
    world.create("topic", 500)
    for number in range(250):
        eventually(lambda: not any(commit(node, f"billing-enrichment-service-{number}", range(500))), "the offsets are committed")
    equal(commit(node, "g" * 1001, range(1)), {INVALID_GROUP_ID}, "the error for a long group id")
    check(node.metric("moldau_group_series_omitted") > 0, "the metric shows no omitted offset series")
    check_peak(node)


def init_producer(node, transactional_id):
    """Sends InitProducerId and returns its error code."""
    raw.round_trip(node.port, raw.request(10, 1, raw.string(transactional_id) + b"\1"))
    return struct.unpack(">h", raw.round_trip(node.port, raw.request(22, 0, raw.string(transactional_id) + struct.pack(">i", 1000)))[-12:-10])[0]


def test_stored_offsets_raise_the_memory_alarm(world):
    world.shards = None
    node = world.node = world.start_node(moldau_memory_limit_bytes=LIMIT)
    world.create("topic", 200)

    def produce(producer_id, sequence):
        return raw.produce(node.port, "topic", raw.batch(producer=(producer_id, 0, sequence))).error

    eventually(lambda: not any(commit(node, "running", range(200))), "the offsets are committed")
    eventually(lambda: init_producer(node, "running") == 0, "the producer is initialized")
    equal(produce(1, 0), 0, "Produce error code before the alarm")
    groups = [f"group-{number}" for number in range(800)]  # 640 MB in total
    for group in groups:
        commit(node, group, range(200), "m" * 4000)
    equal(node.metric("moldau_memory_alarm"), 1.0, "moldau_memory_alarm")
    check("memory alarm" in node.http("/health"), "/health does not report the alarm")
    equal(commit(node, "new", range(1)), {COORDINATOR_LOAD_IN_PROGRESS}, "the error for a new offset")
    equal(commit(node, "running", range(200), "m" * 4000), {0}, "the error for longer metadata in a known group")
    equal(init_producer(node, "new"), COORDINATOR_LOAD_IN_PROGRESS, "the error for a new transactional id")
    equal(produce(2, 0), NOT_ENOUGH_REPLICAS, "the error for a new producer")
    equal((commit(node, "running", range(200)), init_producer(node, "running"), produce(1, 1)), ({0}, 0, 0), "the errors for known clients")

    raw.round_trip(node.port, raw.request(42, 0, struct.pack(">i", 100) + b"".join(map(raw.string, groups[:100]))))  # DeleteGroups
    eventually(lambda: node.metric("moldau_memory_alarm") == 0, "the alarm is cleared")
    equal((commit(node, "new", range(1)), init_producer(node, "new"), produce(2, 0)), ({0}, 0, 0), "the errors for new clients")
    check_peak(node)


def test_idle_consumers_are_not_disconnected(world):
    world.shards = 1
    node = world.node = world.start_node(moldau_memory_limit_bytes=256 * MiB)
    world.create("idle", 500)
    world.create("busy")
    with contextlib.ExitStack() as stack:
        for _ in range(150):
            stack.enter_context(raw.Connection(node.port)).send(fetch("idle", range(500), -1))
            equal(raw.produce(node.port, "busy", raw.batch()).error, 0, "Produce error code while fetches are delayed")
        equal(node.metric("moldau_refused_total", reason="memory"), 0.0, "connections closed for using too much memory")


def test_client_telemetry_memory_is_bounded(world):
    def field(tag, content):
        return bytes([tag << 3 | 2]) + messages.unsigned_varint(len(content)) + content

    node, client = world.start_node(moldau_memory_limit_bytes=LIMIT), '"' * 32_000
    with raw.Connection(node.port) as connection:
        for _ in range(8000):
            connection.send(messages.encode_request("GetTelemetrySubscriptions", 0, {}, client=client))
            connection.receive()
    check(node.peak_mib() < 100, f"peak memory was {node.peak_mib()} MiB after registering the client instances")
    labels = b"".join(field(7, field(1, b"k%d" % number) + field(2, field(1, b'"' * 50))) for number in range(16))
    report = field(1, field(2, field(2, field(1, b"name") + field(5, field(1, labels) * 900))))
    for _ in range(50):
        subscription = messages.call(node.port, "GetTelemetrySubscriptions", 0, {}, client=client)
        request = {name: subscription[name] for name in ("clientInstanceId", "subscriptionId")} | {"metrics": report}
        equal(messages.call(node.port, "PushTelemetry", 0, request), {}, "PushTelemetry response")
    check(node.metric("moldau_client_metrics_dropped_total") > 0, "no series were dropped")
    check(node.peak_mib() < 150, f"peak memory was {node.peak_mib()} MiB after a scrape")


@pytest.mark.parametrize("cause", ["quota", "long_poll"])
def test_blocked_connection_does_not_starve_large_requests(world, cause):
    world.shards = 1
    node = world.node = world.start_node(queued_max_request_bytes=2 * MiB, socket_request_max_bytes=2 * MiB)
    world.create("topic")
    world.create("idle")
    messages.call(node.port, "AlterClientQuotas", 1, {"entries": [
        {"entity": [{"entityType": "client-id", "entityName": "slow"}], "ops": [{"key": "producer_byte_rate", "value": 1000.0}]}]})
    batch = raw.batch([raw.record(bytes(900_000))])
    with contextlib.ExitStack() as stack:
        for _ in range(6):
            connection = stack.enter_context(raw.Connection(node.port, timeout=0.5))
            with contextlib.suppress(TimeoutError):
                connection.send((fetch("idle", [0], -1) if cause == "long_poll" else b"") + raw.produce_frame("topic", 0, batch, client="slow"))
                connection.receive()
        response = raw.produce(node.port, "topic", batch)
        check(response and not response.error, "the node has closed the connection for lack of memory")
