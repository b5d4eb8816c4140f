"""Input that no Kafka client sends: other protocols, malformed frames and invalid batches. Moldau must react like Apache Kafka."""
import os
import re
import struct
import time

import pytest

from tests.harness import raw
from tests.harness.checks import check, equal
from tests.harness.requests import metadata_of

# Inputs that make the broker close the connection, each with its `reason` label in moldau_refused_total.
HOSTILE_FRAMES = {
    "a TLS hello": (bytes.fromhex("16030100f8010000f40303") + bytes(200), "tls"),
    "an HTTP request": (b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", "http"),
    "a negative size": (struct.pack(">i", -7) + bytes(50), "frame_size"),
    "a size of 2^31 - 1": (struct.pack(">i", 2**31 - 1) + bytes(50), "frame_size"),
    "a size one above the limit": (struct.pack(">i", 104857601) + bytes(50), "frame_size"),
    "an empty frame": (struct.pack(">i", 0), "header"),
    "half a header": (struct.pack(">ihh", 4, 3, 9), "header"),
    "an unknown API key": (raw.request(999, 0), "unknown_api"),
    "a negative API key": (raw.request(-3, 0), "unknown_api"),
    "a version that is too new": (raw.request(raw.METADATA, 99), "unsupported_version"),
    "a removed version": (raw.request(raw.PRODUCE, 2), "unsupported_version"),
    "a client id longer than the frame": (struct.pack(">ihhih", 10, 3, 1, 1, 9999), "header"),
    "an array of 2^31 - 1 topics": (raw.request(raw.METADATA, 1, struct.pack(">i", 2**31 - 1)), "malformed_request"),
    "a topic name longer than the frame": (raw.request(raw.METADATA, 1, struct.pack(">ih", 1, 30000)), "malformed_request"),
    "a compact array of 2^32 - 2 topics": (raw.request(raw.METADATA, 12, b"\0" + b"\xff\xff\xff\xff\x0f"), "malformed_request"),
    "an unterminated varint": (raw.request(raw.METADATA, 12, b"\0" + b"\xff" * 20), "malformed_request"),
    "a tagged field larger than the frame": (raw.request(raw.METADATA, 12, b"\0\1\0\0" + b"\1\0\xff\xff\xff\x7f"), "malformed_request"),
    "a Produce whose records are longer than the frame": (
        raw.request(raw.PRODUCE, 8, raw.string(None) + struct.pack(">hii", 1, 1000, 1) + raw.string("t") + struct.pack(">iii", 1, 0, 2**30)),
        "malformed_request"),
}


def rejection_counts(world):
    """Returns Moldau's rejection counts by reason. Apache Kafka has no such metric."""
    if world.target == "kafka":
        return {}
    return {reason: int(float(n)) for reason, n in re.findall(r'moldau_refused_total\{reason="(\w+)"\} (\S+)', world.node.http("/metrics"))}


def resident_bytes(world):
    pages = open(f"/proc/{world.node.process.pid}/statm").read().split()[1]
    return int(pages) * os.sysconf("SC_PAGESIZE")


def test_hostile_frames(world):
    """Other protocols and malformed frames are counted, and only the offending connection is closed."""
    with raw.Connection(world.node.port) as other_connection:
        before = rejection_counts(world)
        for name, (frame, reason) in HOSTILE_FRAMES.items():
            counts = rejection_counts(world)
            equal(raw.round_trip(world.node.port, frame), None, f"{name}: response")
            if counts:
                growth = {r: n - counts[r] for r, n in rejection_counts(world).items() if n != counts[r]}
                equal(growth, {reason: 1}, f"{name}: counter increments")
            other_connection.send(raw.request(raw.API_VERSIONS, 0))
            check(other_connection.receive() is not None, f"{name}: another connection was closed too")
        if not before:
            return
        for _ in range(20):  # repeated rejections must not flood the log
            raw.round_trip(world.node.port, HOSTILE_FRAMES["a TLS hello"][0])
        log_lines = world.node.log_file.read_text().splitlines()
        shards = world.node.shards
        for text in ("TLS on a plaintext listener", "HTTP on a Kafka listener", "API key 999"):
            lines = [line for line in log_lines if text in line]
            check(len(lines) <= shards, f"{len(lines)} lines about {text}")
        check(any("TLS on a plaintext listener" in line for line in log_lines), "the log does not mention TLS")


def test_future_api_versions(world):
    """The response to an unknown ApiVersions version lists the supported versions (KIP-511)."""
    content = struct.pack(">hhi", raw.API_VERSIONS, 77, 5) + raw.string("x") + b"\0" + b"\1\1\0"
    response = raw.round_trip(world.node.port, struct.pack(">i", len(content)) + content)
    equal(struct.unpack_from(">ih", response), (5, 35), "correlation id and error code")
    equal(struct.unpack_from(">i", response, 6), (1,), "ranges")
    equal(struct.unpack_from(">hhh", response, 10)[:1], (18,), "API key")


@pytest.mark.moldau_only("Apache Kafka has different limits and messages")
def test_size_prefix_does_not_preallocate(world):
    """Connections that declare a 100 MB request but send little of it use little memory."""
    idle = [raw.Connection(world.node.port) for _ in range(100)]
    time.sleep(0.5)
    before = resident_bytes(world)
    for c in idle:
        c.send(struct.pack(">i", 100_000_000) + bytes(1000))
    time.sleep(1)
    growth = resident_bytes(world) - before
    response = raw.round_trip(world.node.port, raw.request(raw.API_VERSIONS, 0))
    for c in idle:
        c.close()
    check(response is not None, "the node does not respond")
    check(growth < 16 << 20, f"100 incomplete requests used {growth >> 20} MB")


@pytest.mark.moldau_only("Apache Kafka has different limits and messages")
def test_error_messages_include_limit(world):
    """Error messages include the limit and its config key."""
    world.create("named-limits", max_message_bytes=1000, message_timestamp_after_max_ms=1000)
    large = raw.produce(world.node.port, "named-limits", raw.batch([raw.record(b"x" * 2000)]))
    check("max.message.bytes" in (large.message or "") and "1000" in large.message, f"too large: {large.message}")
    future_timestamp = raw.produce(world.node.port, "named-limits", raw.batch(timestamp=1_900_000_000_000_000))
    text = f"{future_timestamp.message} {future_timestamp.record_errors}"
    check("message.timestamp.after.max.ms" in text and "1000" in text, f"timestamp too far in the future: {text}")
    crc = raw.produce(world.node.port, "named-limits", raw.batch(crc=1))
    check("CRC" in (crc.message or ""), f"invalid CRC: {crc.message}")


def test_failed_acks_0_produce_closes_connection(world):
    """The broker closes the connection after a failed Produce with acks=0, because there is no response to carry the
    error.
    """
    world.create("silent")
    with raw.Connection(world.node.port) as c:
        c.send(raw.produce_frame("silent", 0, raw.batch(), acks=0))
        c.send(raw.request(raw.API_VERSIONS, 0))
        check(c.receive() is not None, "a valid Produce closed the connection")
        c.send(raw.produce_frame("silent", 0, raw.batch(crc=1), acks=0))
        c.send(raw.request(raw.API_VERSIONS, 0))
        equal(c.receive(), None, "response after a failed Produce")


def test_wrong_cluster_or_node_id_requires_rebootstrap(world):
    """A client that expects a different cluster or node id gets REBOOTSTRAP_REQUIRED (KIP-1242)."""
    cluster = metadata_of(world.node.port).cluster_id

    def compact(text):
        return b"\0" if text is None else bytes([len(text) + 1]) + text.encode()

    def error_for(cluster_id, node_id):
        connection = raw.Connection(world.node.port)
        connection.send(raw.request(raw.API_VERSIONS, 5, b"\0" + compact("test") + compact("1") + compact(cluster_id) + struct.pack(">i", node_id) + b"\0"))
        response = connection.receive()
        error_code = struct.unpack(">h", response[4:6])[0]
        check(error_code != rebootstrap_required or connection.receive() is None, "a client could keep the connection")
        connection.close()
        return error_code
    rebootstrap_required = 129
    for cluster_id, node_id, error in ((None, -1, 0), (None, 7, 0), (cluster, 1, 0), (cluster, 7, rebootstrap_required),
                                       ("other", 1, rebootstrap_required)):
        equal(error_for(cluster_id, node_id), error, f"the error for cluster {cluster_id}, node {node_id}")
