"""Share groups (KIP-932) with the Java client: the same records and delivery counts as with Apache Kafka."""
import collections
import json
import os
import subprocess
import threading
import time

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record
from tests.harness.console import call_api, ok
from tests.harness.node import moldau_binary
from tests.harness.share_groups import start_from_earliest, deliveries, moldau, worker


def findings_about(world, group):
    """Returns the pitfall and severity of each doctor finding for the group."""
    result = subprocess.run([moldau_binary(), "doctor", "-b", world.bootstrap, "--json"], capture_output=True, text=True, timeout=TIMEOUT)
    return [(f["pitfall"], f["severity"]) for f in json.loads(result.stdout)["findings"] if f.get("group") == group]


def write(world, topic, values, partitions=1):
    world.create(topic, partitions)
    world.client("librdkafka").produce(world.bootstrap, topic, [Record(None, v.encode(), partition=i % partitions) for i, v in enumerate(values)])


def dead_letter(topic, offset, value):
    """Returns a dead letter in the format that a broker writes."""
    fields = {"topic": topic, "partition": 0, "offset": offset, "group": "g", "delivery.count": 1, "message": "rejected"}
    return Record(None, value, [(f"__dlq.errors.{name}", str(text).encode()) for name, text in fields.items()])


def test_outcomes(world):
    """A record is delivered until it is accepted or rejected, five times at most."""
    start_from_earliest(world, "workers")
    write(world, "jobs", ["accept 1", "retry 2", "reject 3", "release 4", "accept 5"])
    lines = deliveries(world, "jobs", "workers", 10)
    numbers = collections.defaultdict(list)
    for line in lines:
        number, value = line.split(" ", 1)
        numbers[value].append(int(number))
    equal(dict(numbers), {"accept 1": [1], "retry 2": [1, 2], "reject 3": [1], "release 4": [1, 2, 3, 4, 5], "accept 5": [1]}, "deliveries")
    description = world.tools.run("kafka-share-groups", "--bootstrap-server", world.bootstrap, "--describe", "--group", "workers").ok()
    line = next(line for line in description.splitlines() if "jobs" in line)
    equal(line.split()[-1], "0", "the group's lag")


def test_crash(world):
    """Members share one partition, and a crashed member's records are redelivered to the others."""
    start_from_earliest(world, "team")
    write(world, "tasks", [f"accept {i}" for i in range(400)] + ["crash"] + [f"accept {i}" for i in range(400, 800)])
    seen = collections.Counter()

    def listen(member):
        for line in member.stdout:
            seen[line.rstrip().split(" ", 1)[1]] += 1

    members = [worker(world, "tasks", "team") for _ in range(2)]
    for member in members:
        threading.Thread(target=listen, args=[member], daemon=True).start()
    try:
        eventually(lambda: len(seen) == 801 and seen["crash"] == 2, "every record was delivered, and the poison record twice")
        eventually(lambda: [member.poll() for member in members].count(1) == 1, "one member has crashed")
    finally:
        for member in members:
            member.kill()


@pytest.mark.moldau_only("a Moldau extension")
def test_key_order(world):
    """With moldau.share.order=key, the records of a key are delivered one at a time, in order."""
    start_from_earliest(world, "orderly", "moldau.share.order=key")
    world.create("orders", 2)
    records = [(i % 40, f"{'retry' if i % 7 == 0 else 'accept'} {i % 40} {i}") for i in range(1200)]
    world.client("librdkafka").produce(world.bootstrap, "orders", [Record(str(key).encode(), value.encode()) for key, value in records], codec="zstd")
    # A shared pipe keeps all members' lines in processing order.
    read_fd, write_fd = os.pipe()
    members = [worker(world, "orders", "orderly", output=write_fd) for _ in range(3)]
    os.close(write_fd)
    seen = collections.defaultdict(list)
    with os.fdopen(read_fd) as output:
        lines = [output.readline() for _, value in records for _ in range(1 + value.startswith("retry"))]
        for member in members:
            member.stdin.close()
        for line in [*lines, *output]:
            seen[int(line.split()[2])].append(line.rstrip())
    for member in members:
        equal(member.wait(), 0, "exit code of a member")
    expected = collections.defaultdict(list)
    for key, value in records:
        expected[key] += [f"{delivery} {value}" for delivery in ((1, 2) if value.startswith("retry") else (1,))]
    equal(dict(sorted(seen.items())), dict(sorted(expected.items())), "deliveries by key")


@pytest.mark.moldau_only("a Moldau extension")
def test_retry_backoff(world):
    """With moldau.share.retry.backoff.ms, a released record is redelivered after the backoff."""
    start_from_earliest(world, "patient", "moldau.share.retry.backoff.ms=1000")
    write(world, "calls", ["accept 0"])
    member = worker(world, "calls", "patient")
    equal(member.stdout.readline(), "1 accept 0\n", "the first delivery, which shows that the member has joined")
    start = time.monotonic()
    world.client("librdkafka").produce(world.bootstrap, "calls", [Record(None, b"retry 1")])
    equal([member.stdout.readline() for _ in range(2)], ["1 retry 1\n", "2 retry 1\n"], "the deliveries")
    check(time.monotonic() - start > 1, f"both deliveries arrived within {time.monotonic() - start:.1f} s")
    equal(member.communicate(timeout=TIMEOUT)[0], "", "further deliveries")


def test_dead_letters(world):
    """The CLI shows the lag, lists dead letters, and resends each record once."""
    for copies in ("true", "false"):
        group, topic, dlq_topic = f"careful-{copies}", f"calls-{copies}", f"dlq.{copies}"
        world.tools.run("kafka-topics", "--bootstrap-server", world.bootstrap, "--create", "--topic", dlq_topic, "--partitions", "2",
                        "--config", "errors.deadletterqueue.group.enable=true").ok()
        start_from_earliest(world, group, f"errors.deadletterqueue.topic.name={dlq_topic}", f"errors.deadletterqueue.copy.record.enable={copies}")
        write(world, topic, ["accept 1", "reject 2", "accept 3", "reject 4"], partitions=2)
        deliveries(world, topic, group, 4)
        description = moldau(world, "group", "describe", group)[0]
        equal((description["type"], [p["lag"] for p in description["partitions"]]), ("share", [0, 0]), "the group")
        eventually(lambda: len(moldau(world, "dead-letter", "list", dlq_topic)) == 2, "both dead letters are written")
        listed = moldau(world, "dead-letter", "list", dlq_topic)
        equal(sorted((entry["source"]["topic"], entry["source"]["partition"], entry["source"]["offset"], entry["group"]) for entry in listed),
              [(topic, 1, 0, group), (topic, 1, 1, group)], "the dead letters")
        equal(sorted(entry.get("value", "") for entry in listed), ["reject 2", "reject 4"] if copies == "true" else ["", ""], "their values")
        equal(findings_about(world, group), [("dead letters", "warning")], "the doctor's findings")
        equal(moldau(world, "dead-letter", "resend", dlq_topic)[0]["sent_back"], 2, "records resent")
        equal(findings_about(world, group), [], "the doctor's findings after the resend")
        equal(moldau(world, "dead-letter", "resend", dlq_topic)[0]["sent_back"], 0, "records resent by a second run")
        equal(moldau(world, "dead-letter", "list", dlq_topic), [], "dead letters not yet resent")
        equal(len(moldau(world, "dead-letter", "list", dlq_topic, "--all")), 2, "all dead letters")
        redelivered = sorted(deliveries(world, topic, group, 2))
        equal(redelivered, ["1 reject 2", "1 reject 4"], "the redelivered records")


def test_in_flight(world):
    """The CLI shows which member has acquired which records, and the group's configs."""
    start_from_earliest(world, "slow")
    write(world, "renders", ["hold 1", "accept 2", "accept 3"])
    member = worker(world, "renders", "slow")
    try:
        equal(member.stdout.readline(), "1 hold 1\n", "the first delivery")
        description = moldau(world, "group", "describe", "slow")[0]
    finally:
        member.kill()
    equal(description["settings"]["share.auto.offset.reset"], {"value": "earliest", "source": "group"}, "a setting")
    records = description["partitions"][0].get("in_flight")
    if world.target == "kafka":
        return equal(records, None, "in-flight records, which Apache Kafka does not expose")
    equal([(r["first"], r["last"], r["state"], r["deliveries"], r["member"]) for r in records["ranges"]],
          [(0, 2, "locked", 1, description["members"][0]["member"])], "records in flight")
    check(0 < records["ranges"][0]["remaining_ms"] <= 30_000, f"the remaining lock time: {records}")


@pytest.mark.moldau_only("a Moldau extension")
def test_dead_letters_in_console(world):
    """The console resends dead letters once, including binary values, and skips a record that is not a dead letter."""
    world.create("mail", 1)
    ok(call_api(world, "topics", "POST", {"topic": "dlq.mail", "settings": {"errors.deadletterqueue.group.enable": "true"}}))
    world.client("librdkafka").produce(world.bootstrap, "dlq.mail", [Record(None, b"stray"), *(dead_letter("mail", n, b"\xff%d" % n) for n in range(250))])
    listed = ok(call_api(world, "topics/dlq.mail/dead-letters"))
    equal((listed["count"], len(listed["letters"]), listed["letters"][0]["value"]), (250, 200, "\\xff0"), "the dead letters")
    equal([ok(call_api(world, "topics/dlq.mail/dead-letters", "POST"))["sent_back"] for _ in range(2)], [250, 0], "records resent")
    equal(ok(call_api(world, "topics/dlq.mail/dead-letters")), {"count": 0, "letters": []}, "remaining dead letters")
    equal([r.value for r in world.client("librdkafka").consume(world.bootstrap, "mail", 250)], [b"\xff%d" % n for n in range(250)], "the records")
    status, rejection = call_api(world, "topics/mail/dead-letters")
    check(status == 400 and "is not a dead letter" in rejection["error"], f"the dead letters of an ordinary topic: {status} {rejection}")


def test_undeliverable(world):
    """Resending stops at an undeliverable dead letter, reports it, and writes no duplicates."""
    client = world.client("librdkafka")
    moldau(world, "topic", "create", "small", "--set", "max.message.bytes=2000")
    moldau(world, "topic", "create", "dlq.small", "--set", "errors.deadletterqueue.group.enable=true")
    fitting = [b"%3d" % n + b"x" * 500 for n in range(20)]
    client.produce(world.bootstrap, "small", [Record(None, b"of a new topic")])
    from_deleted_topic = dead_letter("small", 0, None)
    from_deleted_topic.headers.append(("__dlq.errors.topic.id", b"TW9sZGF1TW9sZGF1TW9sZA"))
    client.produce(world.bootstrap, "dlq.small", [*(dead_letter("small", 0, value) for value in fitting), dead_letter("small", 0, b"x" * 3000),
                                                  dead_letter("gone", 0, b"v"), dead_letter("x" * 40_000, 0, b"v"), from_deleted_topic,
                                                  dead_letter("small", 0, b"last")])

    def resend(*extra_args):
        result = subprocess.run([moldau_binary(), "dead-letter", "resend", "dlq.small", "-b", world.bootstrap, "--json", *extra_args],
                                capture_output=True, text=True, timeout=TIMEOUT)
        check(result.returncode > 0, f"exit code {result.returncode}: {result.stderr}")
        return json.loads(result.stdout), result.stderr

    for sent_back in (20, 0):
        outcome, error_output = resend()
        check(outcome["sent_back"] == sent_back and "letter 0@20" in error_output and "max.message.bytes is 2000" in error_output, f"{outcome} {error_output}")
    outcome, _ = resend("--skip-undeliverable")
    equal((outcome["sent_back"], outcome["undeliverable"], outcome["deleted"]), (1, 3, 1), "dead letters resent, skipped, and with a deleted source record")
    written = subprocess.run([moldau_binary(), "consume", "small", "--from-beginning", "--until-end", "--isolation", "read_uncommitted", "-b", world.bootstrap],
                             capture_output=True, timeout=TIMEOUT, check=True).stdout.splitlines()
    equal(written, [b"of a new topic", *fitting, b"last"], "the records, including aborted records")


def test_invalid_setting(world):
    """The CLI rejects an invalid config and points to the list of valid configs."""
    result = subprocess.run([moldau_binary(), "group", "alter", "workers", "--set", "nonsense=1", "-b", world.bootstrap], capture_output=True, text=True, timeout=TIMEOUT)
    equal(result.returncode, 1, f"exit code: {result.stderr}")
    check("nonsense" in result.stderr and "Group configs" in result.stderr, result.stderr)


def test_seek(world):
    """The CLI resets the offsets of an empty group."""
    start_from_earliest(world, "returning")
    write(world, "visits", [f"accept {i}" for i in range(10)])
    equal(len(deliveries(world, "visits", "returning", 10)), 10, "initial deliveries")
    resets = moldau(world, "group", "seek", "returning", "--to-offset", "7")[0]["offsets"]
    equal([reset["after"] for reset in resets], [7], "the new offsets")
    equal(len(deliveries(world, "visits", "returning", 3)), 3, "redeliveries")
    check(any(group["group"] == "returning" and group["type"] == "share" for group in moldau(world, "group", "list")[0]), "the group is not listed")
