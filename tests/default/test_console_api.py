"""Tests the HTTP API that the console UI uses. The API server acts as a Kafka client of its own node."""
import concurrent.futures
import time
import urllib.parse

import pytest

from tests.harness import messages
from tests.harness.checks import check, equal, eventually
from tests.harness.clients import Record
from tests.harness.console import call_api, ok

pytestmark = pytest.mark.moldau_only("Apache Kafka has no HTTP port")


def test_records(world):
    """Records can be produced, searched by key, value and header, and paged through."""
    ok(call_api(world, "topics", "POST", {"topic": "seen", "partitions": 2, "settings": {"retention.ms": "3600000"}}))
    world.client("librdkafka").produce(world.bootstrap, "seen", [Record(b"key %d" % n, b"value %d" % n, partition=n % 2) for n in range(3000)])
    written = ok(call_api(world, "topics/seen/records", "POST", {"key": "mine", "value": "a\nb", "headers": [{"name": "trace", "value": "17"}]}))
    newest = ok(call_api(world, "topics/seen/records?limit=4"))
    check(written["offset"] in [r["offset"] for r in newest["records"]], f"the last record is missing from the newest records: {newest}")
    for query in ({"key": "mine"}, {"value": "a\nb"}, {"header": "trace=17"}, {"header": "trace"}):
        found = ok(call_api(world, "topics/seen/records?" + urllib.parse.urlencode(query)))
        equal([(r["key"], r["value"]) for r in found["records"]], [("mine", "a\nb")], query)
        equal((found["scanned"], found["at_start"]), (3001, True), "scan progress")
    equal(ok(call_api(world, "topics/seen/records?header=none"))["records"], [], "a filter that matches nothing")
    first = ok(call_api(world, "topics/seen/records?from=@1000&partitions=1&limit=2"))
    equal([r["value"] for r in first["records"]], ["value 2001", "value 2003"], "from an offset")
    next_page = ok(call_api(world, f"topics/seen/records?limit=1&next={first['next']}"))
    equal([r["value"] for r in next_page["records"]], ["value 2005"], "the next page")
    client = world.client("librdkafka")
    ok(call_api(world, "topics", "POST", {"topic": "merged", "partitions": 3}))
    start_ms = int(time.time() * 1000) - 1000
    client.produce(world.bootstrap, "merged", [Record(None, b"%d" % n, partition=n * n % 3, timestamp=start_ms + n) for n in range(300)])
    read, cursor = [], {"from": "start"}
    while len(read) < 300:
        response = ok(call_api(world, "topics/merged/records?" + urllib.parse.urlencode({"limit": 40, **cursor})))
        check(response["records"], f"empty page after {len(read)} records")
        read += [int(r["value"]) for r in response["records"]]
        cursor = {"next": response["next"]}
    equal((read, response["at_end"]), (list(range(300)), True), "records of all partitions, in timestamp order")
    equal(ok(call_api(world, "topics/merged/records?from=start&value=1&limit=5"))["scanned"], 14, "records scanned to find 1, 10, 11, 12 and 13")
    large = b"x" * 500_000
    world.client("librdkafka").produce(world.bootstrap, "seen", [Record(b"large", large, partition=0)])
    truncated = ok(call_api(world, "topics/seen/records?key=large"))["records"][0]
    equal((len(truncated["value"]), truncated["value_size"]), (8192, 500_000), "the truncated value")
    equal(len(ok(call_api(world, f"topics/seen/records?next=0:{truncated['offset']}&whole=1"))["records"][0]["value"]), 500_000, "the full value")


def test_groups(world):
    """A group's lag is shown, and its offsets can be reset after a dry run."""
    world.create("moved", 1)
    client = world.client("librdkafka")
    client.produce(world.bootstrap, "moved", [Record(None, b"v", partition=0)] * 10)
    client.consume(world.bootstrap, "moved", 10, group="movers")
    client.produce(world.bootstrap, "moved", [Record(None, b"v", partition=0)] * 5)
    listed = [g for g in ok(call_api(world, "groups")) if g["group"] == "movers"]
    equal([(g["lag"], g["topics"]) for g in listed], [(5, ["moved"])], "the group in the list")
    partition = ok(call_api(world, "groups/movers"))["partitions"][0]
    equal((partition["committed"], partition["lag"]), (10, 5), "the partition")
    check(0 < partition["seconds_to_loss"] <= 7 * 86400, f"time until unread records are deleted: {partition['seconds_to_loss']} s")
    for dry_run, committed in ((True, 10), (False, 0)):
        offset_changes = ok(call_api(world, "groups/movers", "POST", {"to": "earliest", "dry_run": dry_run}))["offsets"]
        equal([(m["before"], m["after"]) for m in offset_changes], [(10, 0)], "offset changes")
        equal(ok(call_api(world, "groups/movers"))["partitions"][0]["committed"], committed, f"the offset after a {'dry run' if dry_run else 'reset'}")


def test_bad_requests(world):
    """Invalid requests get an error, and cross-site requests are rejected."""
    for path, method, body, status in (("topics/missing", "GET", None, 404), ("nothing", "GET", None, 400), ("topics/missing/records", "GET", None, 404),
                                       ("topics", "POST", {"topic": "a b"}, 409), ("topics", "POST", {}, 400), ("groups/x", "POST", {"to": "nowhere"}, 400)):
        response = call_api(world, path, method, body)
        check(response[0] == status and response[1]["error"], f"{method} {path}: {response}")
    equal(call_api(world, "topics", "POST", {"topic": "forged"}, headers={})[0], 403, "a write without the X-Moldau header")
    equal(call_api(world, "topics", headers={"Host": "other.example"})[0], 421, "a request with an unknown Host header")
    equal(call_api(world, "topics", headers={"X-Forwarded-For": "192.0.2.7"})[0], 403, "a request from a remote host")


def test_long_poll_waits_for_new_records(world):
    """A long-poll request for records that do not exist yet waits until a record arrives."""
    world.create("followed")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(call_api, world, "topics/followed/records?next=0:0&wait_ms=20000")
        time.sleep(0.5)
        check(not waiting.done(), "the request did not wait")
        ok(call_api(world, "topics/followed/records", "POST", {"value": "new"}))
        records = ok(waiting.result())["records"] or ok(call_api(world, "topics/followed/records"))["records"]  # the long poll may have timed out first
    equal([record["value"] for record in records], ["new"], "the records")


def test_read_only(world):
    """moldau.console.remote.access=read-only rejects writes from remote hosts. The test simulates a reverse proxy
    with its own host name.
    """
    world.node = world.start_node(moldau_console_remote_access="read-only", moldau_http_allowed_hosts="console.example")
    proxy = {"X-Moldau": "1", "X-Forwarded-For": "192.0.2.7", "Host": "console.example"}
    ok(call_api(world, "topics", "POST", {"topic": "kept"}))
    equal([ok(call_api(world, "session", headers=headers))["read_only"] for headers in (None, proxy)], [False, True], "read_only for local and remote clients")
    for method, path in (("POST", "topics"), ("PATCH", "topics/kept"), ("DELETE", "topics/kept"), ("POST", "topics/kept/records"),
                         ("POST", "topics/kept/dead-letters"), ("POST", "groups/g"), ("PATCH", "groups/g"), ("DELETE", "groups/g"),
                         ("POST", "acls"), ("DELETE", "acls"), ("POST", "users"), ("DELETE", "users"), ("PATCH", "quotas")):
        status, rejection = call_api(world, path, method, {"topic": "other"}, proxy)
        equal((status, rejection["error"]), (403, "the console is read-only"), f"{method} {path}")
    equal([topic["topic"] for topic in ok(call_api(world, "topics", headers=proxy))], ["kept"], "the topics")


def test_dynamically_added_secure_listener(world):
    """Once a secure listener is added, remote hosts are no longer served through the plaintext listener."""
    world.node = world.start_node(moldau_console_remote_access="read-write", sasl_enabled_mechanisms="SCRAM-SHA-256",
                                  listener_security_protocol_map="PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTER:SASL_PLAINTEXT")
    proxy, port = {"X-Forwarded-For": "192.0.2.7"}, world.node.port
    ok(call_api(world, "topics", headers=proxy))
    listeners = f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1},OUTER://127.0.0.1:{port + 3}"
    alter_response = messages.call(port, "IncrementalAlterConfigs", 1, {"resources": [
        {"resourceType": 4, "resourceName": "1", "configs": [{"name": "listeners", "value": listeners}]}]})
    check("errorCode" not in alter_response["responses"][0], alter_response)
    eventually(lambda: call_api(world, "topics", headers=proxy)[0] == 403, "the console rejects remote requests")
