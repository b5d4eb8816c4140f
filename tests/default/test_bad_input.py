"""Input that no Kafka client sends: other protocols, malformed frames and invalid batches. Moldau must react like Apache Kafka."""
import os
import re
import struct
import time

import pytest

from tests.harness import raw
from tests.harness.checks import check, equal
from tests.harness.requests import metadata_of

# Input that closes the connection, and the reason under which Moldau counts it.
HOSTILE = {
    "a TLS hello": (bytes.fromhex("16030100f8010000f40303") + bytes(200), "tls"),
    "an HTTP request": (b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", "http"),
    "a size below zero": (struct.pack(">i", -7) + bytes(50), "frame_size"),
    "a size of 2^31 - 1": (struct.pack(">i", 2**31 - 1) + bytes(50), "frame_size"),
    "a size one above the limit": (struct.pack(">i", 104857601) + bytes(50), "frame_size"),
    "an empty frame": (struct.pack(">i", 0), "header"),
    "half a header": (struct.pack(">ihh", 4, 3, 9), "header"),
    "an API that no Kafka has": (raw.request(999, 0), "unknown_api"),
    "a negative API": (raw.request(-3, 0), "unknown_api"),
    "a version that is too new": (raw.request(raw.METADATA, 99), "unsupported_version"),
    "a version that is gone": (raw.request(raw.PRODUCE, 2), "unsupported_version"),
    "a client id longer than the frame": (struct.pack(">ihhih", 10, 3, 1, 1, 9999), "header"),
    "an array of 2^31 - 1 topics": (raw.request(raw.METADATA, 1, struct.pack(">i", 2**31 - 1)), "malformed_request"),
    "a topic name longer than the frame": (raw.request(raw.METADATA, 1, struct.pack(">ih", 1, 30000)), "malformed_request"),
    "a compact array of 2^32 - 2 topics": (raw.request(raw.METADATA, 12, b"\0" + b"\xff\xff\xff\xff\x0f"), "malformed_request"),
    "a varint without an end": (raw.request(raw.METADATA, 12, b"\0" + b"\xff" * 20), "malformed_request"),
    "a tagged field larger than the frame": (raw.request(raw.METADATA, 12, b"\0\1\0\0" + b"\1\0\xff\xff\xff\x7f"), "malformed_request"),
    "a Produce whose records are longer than the frame": (
        raw.request(raw.PRODUCE, 8, raw.string(None) + struct.pack(">hii", 1, 1000, 1) + raw.string("t") + struct.pack(">iii", 1, 0, 2**30)),
        "malformed_request"),
}


def refused(world):
    """Returns Moldau's number of refusals by reason. Apache Kafka has no such metric."""
    if world.target == "kafka":
        return {}
    return {reason: int(float(n)) for reason, n in re.findall(r'moldau_refused_total\{reason="(\w+)"\} (\S+)', world.node.http("/metrics"))}


def resident_bytes(world):
    pages = open(f"/proc/{world.node.process.pid}/statm").read().split()[1]
    return int(pages) * os.sysconf("SC_PAGESIZE")


def test_hostile_frames(world):
    """Strangers and malformed frames are counted and close only their own connection."""
    with raw.Connection(world.node.port) as bystander:
        before = refused(world)
        for name, (frame, reason) in HOSTILE.items():
            counted = refused(world)
            equal(raw.ask(world.node.port, frame), None, f"{name}: the answer")
            if counted:
                grown = {r: n - counted[r] for r, n in refused(world).items() if n != counted[r]}
                equal(grown, {reason: 1}, f"{name}: what was counted")
            bystander.send(raw.request(raw.API_VERSIONS, 0))
            check(bystander.answer() is not None, f"{name}: another connection was closed too")
        if not before:
            return
        for _ in range(20):  # repeated refusals must not flood the log
            raw.ask(world.node.port, HOSTILE["a TLS hello"][0])
        said = world.node.log_file.read_text().splitlines()
        shards = world.node.shards
        for text in ("TLS on a plaintext listener", "HTTP on a Kafka listener", "API key 999"):
            lines = [line for line in said if text in line]
            check(len(lines) <= shards, f"{len(lines)} lines about {text}")
        check(any("TLS on a plaintext listener" in line for line in said), "the log does not tell of TLS")


def test_future_api_versions(world):
    """The response to an unknown version of ApiVersions lists the supported ones."""
    content = struct.pack(">hhi", raw.API_VERSIONS, 77, 5) + raw.string("x") + b"\0" + b"\1\1\0"
    answer = raw.ask(world.node.port, struct.pack(">i", len(content)) + content)
    equal(struct.unpack_from(">ih", answer), (5, 35), "correlation and error")
    equal(struct.unpack_from(">i", answer, 6), (1,), "ranges")
    equal(struct.unpack_from(">hhh", answer, 10)[:1], (18,), "whose range")


@pytest.mark.moldau_only("Apache Kafka has other limits and messages")
def test_announced_and_not_sent(world):
    """Connections that announce 100 MB but send little use little memory."""
    idle = [raw.Connection(world.node.port) for _ in range(100)]
    time.sleep(0.5)
    before = resident_bytes(world)
    for c in idle:
        c.send(struct.pack(">i", 100_000_000) + bytes(1000))
    time.sleep(1)
    grown = resident_bytes(world) - before
    answer = raw.ask(world.node.port, raw.request(raw.API_VERSIONS, 0))
    for c in idle:
        c.close()
    check(answer is not None, "the node does not answer")
    check(grown < 16 << 20, f"100 such connections took {grown >> 20} MB")


@pytest.mark.moldau_only("Apache Kafka has other limits and messages")
def test_messages(world):
    """An error message names the limit and its configuration key."""
    world.create("named-limits", max_message_bytes=1000, message_timestamp_after_max_ms=1000)
    large = raw.produce(world.node.port, "named-limits", raw.batch([raw.record(b"x" * 2000)]))
    check("max.message.bytes" in (large.message or "") and "1000" in large.message, f"too large: {large.message}")
    early = raw.produce(world.node.port, "named-limits", raw.batch(timestamp=1_900_000_000_000_000))
    text = f"{early.message} {early.record_errors}"
    check("message.timestamp.after.max.ms" in text and "1000" in text, f"too far ahead: {text}")
    crc = raw.produce(world.node.port, "named-limits", raw.batch(crc=1))
    check("CRC" in (crc.message or ""), f"a wrong CRC: {crc.message}")


def test_failed_without_answer(world):
    """A failed Produce with acks=0 closes the connection, because it has no response."""
    world.create("silent")
    with raw.Connection(world.node.port) as c:
        c.send(raw.produce_frame("silent", 0, raw.batch(), acks=0))
        c.send(raw.request(raw.API_VERSIONS, 0))
        check(c.answer() is not None, "a good one closes nothing")
        c.send(raw.produce_frame("silent", 0, raw.batch(crc=1), acks=0))
        c.send(raw.request(raw.API_VERSIONS, 0))
        equal(c.answer(), None, "the answer after a failed one")


def test_another_cluster(world):
    """A client that means another cluster or node is sent back to its bootstrap servers (KIP-1242)."""
    cluster = metadata_of(world.node.port).cluster_id

    def compact(text):
        return b"\0" if text is None else bytes([len(text) + 1]) + text.encode()

    def error_for(cluster_id, node_id):
        connection = raw.Connection(world.node.port)
        connection.send(raw.request(raw.API_VERSIONS, 5, b"\0" + compact("test") + compact("1") + compact(cluster_id) + struct.pack(">i", node_id) + b"\0"))
        answer = connection.answer()
        connection.close()
        return struct.unpack(">h", answer[4:6])[0]
    rebootstrap_required = 129
    for cluster_id, node_id, error in ((None, -1, 0), (None, 7, 0), (cluster, 1, 0), (cluster, 7, rebootstrap_required),
                                       ("other", 1, rebootstrap_required)):
        equal(error_for(cluster_id, node_id), error, f"the error for cluster {cluster_id}, node {node_id}")
