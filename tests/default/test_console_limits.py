"""No console request or record may crash the node or use much memory. The sanitizer suite also runs some of these
tests.
"""
import concurrent.futures
import http.client
import json
import pathlib
import struct
import subprocess
import urllib.parse

import pytest

from tests.harness import messages, raw
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.console import call_api, ok
from tests.harness.node import moldau_binary

pytestmark = pytest.mark.moldau_only("Apache Kafka has no HTTP port")

MIB = 1 << 20
GZIP = 1
INT64_MAX = 2**63 - 1
EXTREME_NUMBERS = (-2**63, -2, 2**31 - 1, 2**32 + 1, INT64_MAX, 2**64)


def headers_of(*pairs):
    return raw.varint(len(pairs)) + b"".join(raw.varint(len(part)) + part for pair in pairs for part in pair)


def empty_headers(count):
    return raw.varint(count) + b"\0\1" * count


DEAD_LETTER_HEADERS = headers_of((b"__dlq.errors.topic", b"odd"), (b"__dlq.errors.partition", b"0"), (b"__dlq.errors.offset", b"%d" % INT64_MAX))


def write(world, topic, records, partition=0, times=1, **batch_options):
    batch = raw.batch(records, attributes=GZIP, payload=raw.gzipped(records), **batch_options)
    for _ in range(times):
        equal(raw.produce(world.node.port, topic, batch, partition).error, 0, f"Produce error code for {topic}")


def status_of(world, method, path, body=None):
    """Sends the path and body verbatim. The response must be JSON, and an error must have a message."""
    connection = http.client.HTTPConnection("127.0.0.1", world.node.port + 2, timeout=TIMEOUT)
    connection.request(method, f"/api/{path}", body if body is None or isinstance(body, bytes) else json.dumps(body), {"X-Moldau": "1"})
    response = connection.getresponse()
    text = response.read().decode(errors="replace")
    parsed = json.loads(text)
    check(response.status == 200 or parsed["error"], f"{method} {path[:100]}: {text[:200]}")
    return response.status


def test_hostile_requests(world):
    """Extreme paths, queries, bodies and records get a response, and the node stops cleanly afterwards."""
    world.create("odd", 2, errors_deadletterqueue_group_enable="true", message_timestamp_after_max_ms=INT64_MAX, retention_ms=-1)
    write(world, "odd", [raw.record(None, None), raw.record(b"\xff" * 9000, "€".encode() * 3000, 1), raw.record(bytes(2 * MIB), bytes(2 * MIB), 2),
                         raw.record(offset_delta=3, headers=empty_headers(200_000)), raw.record(offset_delta=4, headers=headers_of((b"\xff" * 9000, b"\xff")))],
          timestamp=0)
    write(world, "odd", [raw.record(None, None, headers=DEAD_LETTER_HEADERS), raw.record(offset_delta=1, headers=DEAD_LETTER_HEADERS)], partition=1, timestamp=INT64_MAX)
    ok(call_api(world, "groups/odd", "POST", {"to": "earliest", "topic": "odd"}))
    for path in ("topics", "topics/odd", "groups", "groups/odd", "groups/odd/settings", "cluster", "brokers/1", "session", "doctor", "topics/odd/dead-letters",
                 "topics/odd/records", "topics/odd/records?whole=1", "topics/odd/records?from=start&whole=1&header=%ff&key=%00&committed=1"):
        equal(status_of(world, "GET", path), 200, path)
    for name in ("", "%", "%0", "%ff%00", "..%2f..", "x" * 7000, "-1", "99999999999"):
        for path in ("{}", "brokers/{}", "topics/{}", "topics/{}/records", "topics/{}/dead-letters", "groups/{}", "groups/{}/settings"):
            status_of(world, "GET", path.format(name))
        for method in ("POST", "PATCH", "DELETE"):
            status_of(world, method, f"groups/{name}", {"to": "latest", "settings": {name: name}})
    for number in EXTREME_NUMBERS:
        for query in ("limit={}", "from={}", "from=@{}", "next=0:{}&wait_ms=1", "next={}:0", "before=0:{}&limit=1000", "partitions={}"):
            status_of(world, "GET", "topics/odd/records?" + query.format(number))
        for to in ("offset", "time", "by"):
            status_of(world, "POST", "groups/odd", {"to": to, "value": number})
        check(status_of(world, "POST", "topics", {"topic": "wrapped", "partitions": number if number != 2**64 else 0}) != 200, f"{number} partitions")
        status_of(world, "POST", "topics/odd/records", {"partition": number})
    for query in ("next=:", "next=,,", "before=0:0", "from=@", "partitions=0-999999", "&&=&%", "header=="):
        status_of(world, "GET", f"topics/odd/records?{query}")
    long = "x" * 40_000
    for body in (b"[", b"[]", b"\xff", b'{"a":' * 10_000, b'{"a":[%s0]}' % (b"0," * 50_000), {"settings": 1, "headers": [1], "topic": 1, "to": 1},
                 {"topic": long, "settings": {long: long}, "key_base64": "=", "headers": [{"name": long}], "user": long, "to": "latest"},
                 {"topic": "odd:0-999999", "to": "latest", "headers": [{"name": ""}] * 5000}):
        for method, path in (("POST", "topics"), ("PATCH", "topics/odd"), ("POST", "topics/odd/records"), ("POST", "groups/odd"), ("POST", "login")):
            status_of(world, method, path, body)
    status_of(world, "POST", "topics/odd/dead-letters")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda path: equal(status_of(world, "GET", path), 200, path), ["topics/odd/records", "groups/odd", "topics"] * 4))
    world.node.stop()


def read_all(world, topic, first, cursor_key, last):
    """Pages through the topic as the UI does. Returns a list of (partition, offset) for each response."""
    pages, cursor = [], first
    while True:
        response = ok(call_api(world, f"topics/{topic}/records?" + urllib.parse.urlencode({"limit": 1000, **cursor})))
        pages.append([(record["partition"], record["offset"]) for record in response["records"]])
        if response[last]:
            return pages
        cursor = {cursor_key: response[cursor_key]}


def test_large_responses_are_paginated(world):
    """Records that do not fit in one response appear in later ones, exactly once, in both directions."""
    world.create("wide", 3, retention_ms=-1)
    for partition in range(3):
        records = [raw.record(bytes(8000), offset_delta=n, timestamp_delta=n) for n in range(300)]
        write(world, "wide", records, partition, max_timestamp=1_700_000_000_299)
    all_positions = [(partition, offset) for offset in range(300) for partition in range(3)]
    forward, back = read_all(world, "wide", {"from": "start"}, "next", "at_end"), read_all(world, "wide", {}, "before", "at_start")
    equal((sorted(sum(forward, [])), sorted(sum(back, []))), (sorted(all_positions), sorted(all_positions)), "the records, forward and back")
    check(max(map(len, forward + back)) * 8000 <= 2 * MIB, f"records per response: {list(map(len, forward + back))}")


def test_compressed_records_and_many_headers_use_little_memory(world):
    """Highly compressed records and millions of headers use little memory, however many requests read them."""
    world.create("dense", 2, errors_deadletterqueue_group_enable="true", retention_ms=-1)
    write(world, "dense", [raw.record(bytes(16 * MIB), headers=DEAD_LETTER_HEADERS)], times=8)
    write(world, "dense", [raw.record(headers=empty_headers(5_000_000))], partition=1)
    ok(call_api(world, "groups/slow", "POST", {"to": "earliest", "topic": "dense"}))
    process = pathlib.Path(f"/proc/{world.node.process.pid}")
    (process / "clear_refs").write_text("5")  # resets the peak RSS
    before = world.node.peak_mib()
    paths = ["topics/dense/records?from=start&limit=1", "topics/dense/records?whole=1&limit=2", "groups/slow"] * 4 + ["topics/dense/dead-letters", "doctor"]
    with concurrent.futures.ThreadPoolExecutor(len(paths)) as pool:
        list(pool.map(lambda path: ok(call_api(world, path)), paths))
    check(world.node.peak_mib() - before < 100, f"the node grew from {before} to {world.node.peak_mib()} MiB")
    large, many_headers = (ok(call_api(world, f"topics/dense/records?next={partition}:0&limit=1&whole=1"))["records"][0] for partition in (0, 1))
    equal((len(large["value"]), large["value_size"], len(large["headers"])), (MIB, 16 * MIB, 3), "the large record")
    equal((len(many_headers["headers"]), many_headers["header_count"]), (1000, 5_000_000), "the headers")
    status, rejection = call_api(world, "topics/dense/dead-letters", "POST")
    check(status == 400 and "too large" in rejection["error"], f"a truncated record must not be replayed: {rejection}")


def test_large_batch(world):
    """The console shows a batch that needs its whole memory budget; a larger batch produces an error that points to
    the CLI.
    """
    world.create("huge", max_message_bytes=60 * MIB)
    for mib in (13, 57):
        subprocess.run([moldau_binary(), "produce", "huge", "-b", world.bootstrap], input=b"x" * (mib * MIB), check=True)
    equal(ok(call_api(world, "topics/huge/records?from=start&limit=1"))["records"][0]["value_size"], 13 * MIB, "the smaller record")
    status, rejection = call_api(world, "topics/huge/records")
    check(status == 502 and "command line" in rejection["advice"], rejection)
    output = subprocess.run([moldau_binary(), "consume", "huge", "--from-beginning", "-e", "-b", world.bootstrap], check=True, capture_output=True).stdout
    equal(len(output), 70 * MIB + 2, "output size of moldau consume")


@pytest.mark.parametrize("topic, member", [("t" * 32_000, "m"), ("t", "m" * 32_000)], ids=["topic", "member"])
def test_long_name_repeated_for_each_partition(world, topic, member):
    """The console refuses to describe a group if the response would repeat a long name for each partition, and uses
    little memory doing so.
    """
    def join():
        joined.update({"errorCode": None} | messages.call(world.node.port, "JoinGroup", 5, {
            "groupId": "wide", "groupInstanceId": member, "sessionTimeoutMs": 600_000, "rebalanceTimeoutMs": 600_000,
            "protocolType": "consumer", "protocols": [{"name": "range"}]}))
        return not joined["errorCode"]

    world.shards, joined = 2, {}
    world.node = world.start_node(moldau_memory_limit_bytes=512 * MIB, group_initial_rebalance_delay_ms=0)
    world.create("t")
    ok(call_api(world, "groups/plain", "POST", {"to": "earliest", "topic": "t"}))
    eventually(join, "the member has joined")
    assignment = struct.pack(">hi", 0, 1) + raw.string(topic) + struct.pack(">5002i", 5000, *range(5000), -1)
    messages.call(world.node.port, "SyncGroup", 2, {"groupId": "wide", "generationId": 1, "memberId": joined["memberId"],
                                                    "assignments": [{"memberId": joined["memberId"], "assignment": assignment}]})
    listed, (status, rejection), _ = ok(call_api(world, "groups")), call_api(world, "groups/wide"), ok(call_api(world, "doctor"))
    check(world.node.peak_mib() < 100, f"the node grew to {world.node.peak_mib()} MiB")
    equal({group["group"]: group["lag"] for group in listed}, {"plain": 0, "wide": None}, "group lag")
    check(status == 502 and "command line" in rejection["advice"], rejection)


def test_more_group_ids_than_fit_into_a_request(world):
    world.node = world.start_node(moldau_memory_limit_bytes=512 * MIB, group_initial_rebalance_delay_ms=0, offsets_topic_num_partitions=1)
    world.create("t")
    ok(call_api(world, "groups/plain", "POST", {"to": "earliest", "topic": "t"}))
    for number in range(140):
        messages.call(world.node.port, "JoinGroup", 3, {"groupId": f"{number:032000}", "sessionTimeoutMs": 600_000, "rebalanceTimeoutMs": 600_000,
                                                        "protocolType": "consumer", "protocols": [{"name": "range"}]})
    equal(len(ok(call_api(world, "groups"))), 141, "the number of groups")
    check("is not responding" not in json.dumps(ok(call_api(world, "doctor"))), "the doctor reports the broker as down")
