"""The console: its API does what the page shows, as a client of its own node."""
import concurrent.futures
import time
import urllib.parse

import pytest

from tests.harness import messages
from tests.harness.checks import check, equal, eventually
from tests.harness.clients import Record
from tests.harness.console import ask, ok

pytestmark = pytest.mark.moldau_only("Apache Kafka has no HTTP port")


def test_records(world):
    """Records are written, found by key, value and header, and followed."""
    ok(ask(world, "topics", "POST", {"topic": "seen", "partitions": 2, "settings": {"retention.ms": "3600000"}}))
    world.client("librdkafka").produce(world.bootstrap, "seen", [Record(b"key %d" % n, b"value %d" % n, partition=n % 2) for n in range(3000)])
    written = ok(ask(world, "topics/seen/records", "POST", {"key": "mine", "value": "a\nb", "headers": [{"name": "trace", "value": "17"}]}))
    newest = ok(ask(world, "topics/seen/records?limit=4"))
    check(written["offset"] in [r["offset"] for r in newest["records"]], f"the newest records lack the last one: {newest}")
    for query in ({"key": "mine"}, {"value": "a\nb"}, {"header": "trace=17"}, {"header": "trace"}):
        found = ok(ask(world, "topics/seen/records?" + urllib.parse.urlencode(query)))
        equal([(r["key"], r["value"]) for r in found["records"]], [("mine", "a\nb")], query)
        equal((found["scanned"], found["at_start"]), (3001, True), "how far it searched")
    equal(ok(ask(world, "topics/seen/records?header=none"))["records"], [], "a filter that fits nothing")
    first = ok(ask(world, "topics/seen/records?from=@1000&partitions=1&limit=2"))
    equal([r["value"] for r in first["records"]], ["value 2001", "value 2003"], "from an offset")
    more = ok(ask(world, f"topics/seen/records?limit=1&next={first['next']}"))
    equal([r["value"] for r in more["records"]], ["value 2005"], "and further")
    client = world.client("librdkafka")
    ok(ask(world, "topics", "POST", {"topic": "merged", "partitions": 3}))
    start_ms = int(time.time() * 1000) - 1000
    client.produce(world.bootstrap, "merged", [Record(None, b"%d" % n, partition=n * n % 3, timestamp=start_ms + n) for n in range(300)])
    read, where = [], {"from": "start"}
    while len(read) < 300:
        answer = ok(ask(world, "topics/merged/records?" + urllib.parse.urlencode({"limit": 40, **where})))
        check(answer["records"], f"nothing more after {len(read)} records")
        read += [int(r["value"]) for r in answer["records"]]
        where = {"next": answer["next"]}
    equal((read, answer["at_end"]), (list(range(300)), True), "the records of all partitions, in the order of their times")
    equal(ok(ask(world, "topics/merged/records?from=start&value=1&limit=5"))["scanned"], 14, "what it searched for 1, 10, 11, 12 and 13")
    large = b"x" * 500_000
    world.client("librdkafka").produce(world.bootstrap, "seen", [Record(b"large", large, partition=0)])
    cut = ok(ask(world, "topics/seen/records?key=large"))["records"][0]
    equal((len(cut["value"]), cut["value_size"]), (8192, 500_000), "the beginning of a large value")
    equal(len(ok(ask(world, f"topics/seen/records?next=0:{cut['offset']}&whole=1"))["records"][0]["value"]), 500_000, "all of it")


def test_groups(world):
    """A group's lag is shown, and its offsets are moved after a look."""
    world.create("moved", 1)
    client = world.client("librdkafka")
    client.produce(world.bootstrap, "moved", [Record(None, b"v", partition=0)] * 10)
    client.consume(world.bootstrap, "moved", 10, group="movers")
    client.produce(world.bootstrap, "moved", [Record(None, b"v", partition=0)] * 5)
    listed = [g for g in ok(ask(world, "groups")) if g["group"] == "movers"]
    equal([(g["lag"], g["topics"]) for g in listed], [(5, ["moved"])], "the group in the list")
    partition = ok(ask(world, "groups/movers"))["partitions"][0]
    equal((partition["committed"], partition["lag"]), (10, 5), "the partition")
    check(0 < partition["seconds_to_loss"] <= 7 * 86400, f"until its unread records are deleted: {partition['seconds_to_loss']} s")
    for dry_run, committed in ((True, 10), (False, 0)):
        moves = ok(ask(world, "groups/movers", "POST", {"to": "earliest", "dry_run": dry_run}))["offsets"]
        equal([(m["before"], m["after"]) for m in moves], [(10, 0)], "the moves")
        equal(ok(ask(world, "groups/movers"))["partitions"][0]["committed"], committed, f"the offset after a {'look' if dry_run else 'move'}")


def test_bad_questions(world):
    """Bad questions get an error, and other web pages nothing."""
    for path, method, body, status in (("topics/missing", "GET", None, 404), ("nothing", "GET", None, 400), ("topics/missing/records", "GET", None, 404),
                                       ("topics", "POST", {"topic": "a b"}, 409), ("topics", "POST", {}, 400), ("groups/x", "POST", {"to": "nowhere"}, 400)):
        answer = ask(world, path, method, body)
        check(answer[0] == status and answer[1]["error"], f"{method} {path}: {answer}")
    equal(ask(world, "topics", "POST", {"topic": "forged"}, headers={})[0], 403, "a change without the page's header")
    equal(ask(world, "topics", headers={"Host": "other.example"})[0], 421, "a question under a foreign name")
    equal(ask(world, "topics", headers={"X-Forwarded-For": "192.0.2.7"})[0], 403, "a request of another machine")


def test_follow(world):
    """A request for records that do not exist yet waits for the first."""
    world.create("followed")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(ask, world, "topics/followed/records?next=0:0&wait_ms=20000")
        time.sleep(0.5)
        check(not waiting.done(), "it did not wait")
        ok(ask(world, "topics/followed/records", "POST", {"value": "new"}))
        records = ok(waiting.result())["records"] or ok(ask(world, "topics/followed/records"))["records"]  # the wait may have ended first
    equal([record["value"] for record in records], ["new"], "the records")


def test_read_only(world):
    """Other machines get what moldau.console.remote.access says, here through a proxy that has its own name."""
    world.node = world.start_node(moldau_console_remote_access="read-only", moldau_http_allowed_hosts="console.example")
    proxy = {"X-Moldau": "1", "X-Forwarded-For": "192.0.2.7", "Host": "console.example"}
    ok(ask(world, "topics", "POST", {"topic": "kept"}))
    equal([ok(ask(world, "session", headers=headers))["read_only"] for headers in (None, proxy)], [False, True], "who may only read")
    for method, path in (("POST", "topics"), ("PATCH", "topics/kept"), ("DELETE", "topics/kept"), ("POST", "topics/kept/records"),
                         ("POST", "topics/kept/dead-letters"), ("POST", "groups/g"), ("PATCH", "groups/g"), ("DELETE", "groups/g")):
        status, refusal = ask(world, path, method, {"topic": "other"}, proxy)
        equal((status, refusal["error"]), (403, "the console is read-only"), f"{method} {path}")
    equal([topic["topic"] for topic in ok(ask(world, "topics", headers=proxy))], ["kept"], "the topics")


def test_a_secure_listener_that_is_added_at_run_time(world):
    """From then on, other machines are no longer served through the plain listener."""
    world.node = world.start_node(moldau_console_remote_access="read-write", sasl_enabled_mechanisms="SCRAM-SHA-256",
                                  listener_security_protocol_map="PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTER:SASL_PLAINTEXT")
    proxy, port = {"X-Forwarded-For": "192.0.2.7"}, world.node.port
    ok(ask(world, "topics", headers=proxy))
    listeners = f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1},OUTER://127.0.0.1:{port + 3}"
    altered = messages.call(port, "IncrementalAlterConfigs", 1, {"resources": [
        {"resourceType": 4, "resourceName": "1", "configs": [{"name": "listeners", "value": listeners}]}]})
    check("errorCode" not in altered["responses"][0], altered)
    eventually(lambda: ask(world, "topics", headers=proxy)[0] == 403, "the console refuses")
