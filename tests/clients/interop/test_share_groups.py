"""Share groups (KIP-932) with the Java client: the same records, as often, as from Apache Kafka."""
import collections
import json
import os
import subprocess
import threading
import time

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record
from tests.harness.console import ask, ok
from tests.harness.node import moldau_binary
from tests.harness.share_groups import begin_at_first, deliveries, moldau, worker


def findings_about(world, group):
    """Returns pitfall and severity of each."""
    done = subprocess.run([moldau_binary(), "doctor", "-b", world.bootstrap, "--json"], capture_output=True, text=True, timeout=TIMEOUT)
    return [(f["pitfall"], f["severity"]) for f in json.loads(done.stdout)["findings"] if f.get("group") == group]


def write(world, topic, values, partitions=1):
    world.create(topic, partitions)
    world.client("librdkafka").produce(world.bootstrap, topic, [Record(None, v.encode(), partition=i % partitions) for i, v in enumerate(values)])


def dead_letter(topic, offset, value):
    """Returns a letter as a broker writes it."""
    said = {"topic": topic, "partition": 0, "offset": offset, "group": "g", "delivery.count": 1, "message": "rejected"}
    return Record(None, value, [(f"__dlq.errors.{name}", str(text).encode()) for name, text in said.items()])


def test_outcomes(world):
    """A record is delivered until it is accepted or rejected, five times at most."""
    begin_at_first(world, "workers")
    write(world, "jobs", ["accept 1", "retry 2", "reject 3", "release 4", "accept 5"])
    lines = deliveries(world, "jobs", "workers", 10)
    numbers = collections.defaultdict(list)
    for line in lines:
        number, value = line.split(" ", 1)
        numbers[value].append(int(number))
    equal(dict(numbers), {"accept 1": [1], "retry 2": [1, 2], "reject 3": [1], "release 4": [1, 2, 3, 4, 5], "accept 5": [1]}, "deliveries")
    described = world.tools.run("kafka-share-groups", "--bootstrap-server", world.bootstrap, "--describe", "--group", "workers").ok()
    line = next(line for line in described.splitlines() if "jobs" in line)
    equal(line.split()[-1], "0", "its lag")


def test_crash(world):
    """Members share one partition, and what a member that crashed had goes to the others."""
    begin_at_first(world, "team")
    write(world, "tasks", [f"accept {i}" for i in range(400)] + ["crash"] + [f"accept {i}" for i in range(400, 800)])
    seen = collections.Counter()

    def listen(member):
        for line in member.stdout:
            seen[line.rstrip().split(" ", 1)[1]] += 1

    members = [worker(world, "tasks", "team") for _ in range(2)]
    for member in members:
        threading.Thread(target=listen, args=[member], daemon=True).start()
    try:
        eventually(lambda: len(seen) == 801 and seen["crash"] == 2, "every record was delivered, and the one that kills a member twice")
        eventually(lambda: [member.poll() for member in members].count(1) == 1, "one member has crashed")
    finally:
        for member in members:
            member.kill()


@pytest.mark.moldau_only("a feature of Moldau's own")
def test_key_order(world):
    """With moldau.share.order=key, members get the records of a key one after the other."""
    begin_at_first(world, "orderly", "moldau.share.order=key")
    world.create("orders", 2)
    records = [(i % 40, f"{'retry' if i % 7 == 0 else 'accept'} {i % 40} {i}") for i in range(1200)]
    world.client("librdkafka").produce(world.bootstrap, "orders", [Record(str(key).encode(), value.encode()) for key, value in records], codec="zstd")
    # One pipe for all members keeps their lines in the order of processing.
    reading, writing = os.pipe()
    members = [worker(world, "orders", "orderly", output=writing) for _ in range(3)]
    os.close(writing)
    seen = collections.defaultdict(list)
    with os.fdopen(reading) as output:
        lines = [output.readline() for _, value in records for _ in range(1 + value.startswith("retry"))]
        for member in members:
            member.stdin.close()
        for line in [*lines, *output]:
            seen[int(line.split()[2])].append(line.rstrip())
    for member in members:
        equal(member.wait(), 0, "exit code of a member")
    wanted = collections.defaultdict(list)
    for key, value in records:
        wanted[key] += [f"{delivery} {value}" for delivery in ((1, 2) if value.startswith("retry") else (1,))]
    equal(dict(sorted(seen.items())), dict(sorted(wanted.items())), "deliveries by key")


@pytest.mark.moldau_only("a feature of Moldau's own")
def test_pause(world):
    """With moldau.share.retry.backoff.ms, a released record comes again after that time."""
    begin_at_first(world, "patient", "moldau.share.retry.backoff.ms=1000")
    write(world, "calls", ["accept 0"])
    member = worker(world, "calls", "patient")
    equal(member.stdout.readline(), "1 accept 0\n", "the record that shows that the member has joined")
    began = time.monotonic()
    world.client("librdkafka").produce(world.bootstrap, "calls", [Record(None, b"retry 1")])
    equal([member.stdout.readline() for _ in range(2)], ["1 retry 1\n", "2 retry 1\n"], "the deliveries")
    check(time.monotonic() - began > 1, f"both came within {time.monotonic() - began:.1f} s")
    equal(member.communicate(timeout=TIMEOUT)[0], "", "further deliveries")


def test_dead_letters(world):
    """The command shows what is left, lists dead letters, and sends each record back once."""
    for copies in ("true", "false"):
        group, topic, letters = f"careful-{copies}", f"calls-{copies}", f"dlq.{copies}"
        world.tools.run("kafka-topics", "--bootstrap-server", world.bootstrap, "--create", "--topic", letters, "--partitions", "2",
                        "--config", "errors.deadletterqueue.group.enable=true").ok()
        begin_at_first(world, group, f"errors.deadletterqueue.topic.name={letters}", f"errors.deadletterqueue.copy.record.enable={copies}")
        write(world, topic, ["accept 1", "reject 2", "accept 3", "reject 4"], partitions=2)
        deliveries(world, topic, group, 4)
        described = moldau(world, "group", "describe", group)[0]
        equal((described["type"], [p["lag"] for p in described["partitions"]]), ("share", [0, 0]), "the group")
        eventually(lambda: len(moldau(world, "dead-letter", "list", letters)) == 2, "both letters are there")
        listed = moldau(world, "dead-letter", "list", letters)
        equal(sorted((one["source"]["topic"], one["source"]["partition"], one["source"]["offset"], one["group"]) for one in listed),
              [(topic, 1, 0, group), (topic, 1, 1, group)], "the letters")
        equal(sorted(one.get("value", "") for one in listed), ["reject 2", "reject 4"] if copies == "true" else ["", ""], "their values")
        equal(findings_about(world, group), [("dead letters", "warning")], "what the doctor finds")
        equal(moldau(world, "dead-letter", "resend", letters)[0]["sent_back"], 2, "records sent back")
        equal(findings_about(world, group), [], "what the doctor finds then")
        equal(moldau(world, "dead-letter", "resend", letters)[0]["sent_back"], 0, "records sent back again")
        equal(moldau(world, "dead-letter", "list", letters), [], "letters that were not sent back")
        equal(len(moldau(world, "dead-letter", "list", letters, "--all")), 2, "all letters")
        again = sorted(deliveries(world, topic, group, 2))
        equal(again, ["1 reject 2", "1 reject 4"], "what the group got again")


def test_in_flight(world):
    """The command shows which member has which records, and the group's settings."""
    begin_at_first(world, "slow")
    write(world, "renders", ["hold 1", "accept 2", "accept 3"])
    member = worker(world, "renders", "slow")
    try:
        equal(member.stdout.readline(), "1 hold 1\n", "the first delivery")
        described = moldau(world, "group", "describe", "slow")[0]
    finally:
        member.kill()
    equal(described["settings"]["share.auto.offset.reset"], {"value": "earliest", "source": "group"}, "a setting")
    records = described["partitions"][0].get("in_flight")
    if world.target == "kafka":
        return equal(records, None, "records in flight, which Apache Kafka does not tell")
    equal([(r["first"], r["last"], r["state"], r["deliveries"], r["member"]) for r in records["ranges"]],
          [(0, 2, "locked", 1, described["members"][0]["member"])], "records in flight")
    check(0 < records["ranges"][0]["remaining_ms"] <= 30_000, f"the rest of their lock: {records}")


@pytest.mark.moldau_only("a feature of Moldau's own")
def test_letters_in_console(world):
    """The console sends letters back once, whatever their bytes, and passes over a stray record."""
    world.create("mail", 1)
    ok(ask(world, "topics", "POST", {"topic": "dlq.mail", "settings": {"errors.deadletterqueue.group.enable": "true"}}))
    world.client("librdkafka").produce(world.bootstrap, "dlq.mail", [Record(None, b"stray"), *(dead_letter("mail", n, b"\xff%d" % n) for n in range(250))])
    listed = ok(ask(world, "topics/dlq.mail/dead-letters"))
    equal((listed["count"], len(listed["letters"]), listed["letters"][0]["value"]), (250, 200, "\\xff0"), "the letters")
    equal([ok(ask(world, "topics/dlq.mail/dead-letters", "POST"))["sent_back"] for _ in range(2)], [250, 0], "records sent back")
    equal(ok(ask(world, "topics/dlq.mail/dead-letters")), {"count": 0, "letters": []}, "letters that are left")
    equal([r.value for r in world.client("librdkafka").consume(world.bootstrap, "mail", 250)], [b"\xff%d" % n for n in range(250)], "the records")
    status, refusal = ask(world, "topics/mail/dead-letters")
    check(status == 400 and "is not a dead letter" in refusal["error"], f"the letters of an ordinary topic: {status} {refusal}")


def test_undeliverable(world):
    """Resending stops at a letter that cannot be delivered, names it, and writes no record twice."""
    client = world.client("librdkafka")
    moldau(world, "topic", "create", "small", "--set", "max.message.bytes=2000")
    moldau(world, "topic", "create", "dlq.small", "--set", "errors.deadletterqueue.group.enable=true")
    fitting = [b"%3d" % n + b"x" * 500 for n in range(20)]
    client.produce(world.bootstrap, "small", [Record(None, b"of a new topic")])
    of_former_topic = dead_letter("small", 0, None)
    of_former_topic.headers.append(("__dlq.errors.topic.id", b"TW9sZGF1TW9sZGF1TW9sZA"))
    client.produce(world.bootstrap, "dlq.small", [*(dead_letter("small", 0, value) for value in fitting), dead_letter("small", 0, b"x" * 3000),
                                                  dead_letter("gone", 0, b"v"), dead_letter("x" * 40_000, 0, b"v"), of_former_topic,
                                                  dead_letter("small", 0, b"last")])

    def resend(*more):
        done = subprocess.run([moldau_binary(), "dead-letter", "resend", "dlq.small", "-b", world.bootstrap, "--json", *more],
                              capture_output=True, text=True, timeout=TIMEOUT)
        check(done.returncode > 0, f"exit code {done.returncode}: {done.stderr}")
        return json.loads(done.stdout), done.stderr

    for sent_back in (20, 0):
        outcome, complaint = resend()
        check(outcome["sent_back"] == sent_back and "letter 0@20" in complaint and "max.message.bytes is 2000" in complaint, f"{outcome} {complaint}")
    outcome, _ = resend("--skip-undeliverable")
    equal((outcome["sent_back"], outcome["undeliverable"], outcome["deleted"]), (1, 3, 1), "letters sent back, skipped, and without a record")
    written = subprocess.run([moldau_binary(), "consume", "small", "--from-beginning", "--until-end", "--isolation", "read_uncommitted", "-b", world.bootstrap],
                             capture_output=True, timeout=TIMEOUT, check=True).stdout.splitlines()
    equal(written, [b"of a new topic", *fitting, b"last"], "the records, also those of aborted transactions")


def test_invalid_setting(world):
    """The command refuses an invalid setting and says where the valid ones are."""
    done = subprocess.run([moldau_binary(), "group", "alter", "workers", "--set", "nonsense=1", "-b", world.bootstrap], capture_output=True, text=True, timeout=TIMEOUT)
    equal(done.returncode, 1, f"exit code: {done.stderr}")
    check("nonsense" in done.stderr and "settings of groups" in done.stderr, done.stderr)


def test_seek(world):
    """The command moves a group without members."""
    begin_at_first(world, "returning")
    write(world, "visits", [f"accept {i}" for i in range(10)])
    equal(len(deliveries(world, "visits", "returning", 10)), 10, "records at first")
    moves = moldau(world, "group", "seek", "returning", "--to-offset", "7")[0]["offsets"]
    equal([move["after"] for move in moves], [7], "the move")
    equal(len(deliveries(world, "visits", "returning", 3)), 3, "records again")
    check(any(group["group"] == "returning" and group["type"] == "share" for group in moldau(world, "group", "list")[0]), "the group is not listed")
