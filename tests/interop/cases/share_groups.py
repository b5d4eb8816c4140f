"""Share groups (KIP-932) with the Java client: the same records, as often, as from Apache Kafka."""
import collections
import json
import os
import subprocess
import threading
import time

from harness import apache_kafka
from harness.clients import BUILT, Record
from harness.node import moldau_binary
from harness.runner import Skipped, case, check, equal, eventually


def worker(world, topic, group, idle_ms=1500, output=subprocess.PIPE):
    """Starts a member; its lines are `DELIVERY VALUE`."""
    options = json.dumps({"bootstrap": world.bootstrap, "topic": topic, "group": group, "idle_ms": idle_ms})
    command = apache_kafka.java("ShareWorker", options, jvm=apache_kafka.SMALL_JVM, level="ERROR", classpath=[BUILT / "java"])
    process = subprocess.Popen(command, stdout=output, stderr=subprocess.DEVNULL, text=True)
    if output == subprocess.PIPE:
        equal(process.stdout.readline(), "subscribed\n", "the member's first line")
    return process


def begin_at_first(world, group, *more):
    settings = [word for setting in ["share.auto.offset.reset=earliest", *more] for word in ("--set", setting)]
    equal(moldau(world, "group", "alter", group, *settings)[0]["changed_settings"], 1 + len(more), "settings of the group")


def moldau(world, *arguments):
    done = subprocess.run([moldau_binary(), *arguments, "-b", world.bootstrap, "--json"], capture_output=True, text=True, timeout=60)
    equal(done.returncode, 0, f"exit code of {arguments}: {done.stderr}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def findings_about(world, group):
    """Returns pitfall and severity of each."""
    done = subprocess.run([moldau_binary(), "doctor", "-b", world.bootstrap, "--json"], capture_output=True, text=True, timeout=60)
    return [(f["pitfall"], f["severity"]) for f in json.loads(done.stdout)["findings"] if f.get("group") == group]


def write(world, topic, values, partitions=1):
    world.create(topic, partitions)
    world.client("librdkafka").produce(world.bootstrap, topic, [Record(None, v.encode(), partition=i % partitions) for i, v in enumerate(values)])


@case("share groups: a record is delivered until it is accepted or rejected, five times at most")
def outcomes(world):
    begin_at_first(world, "workers")
    write(world, "jobs", ["accept 1", "retry 2", "reject 3", "release 4", "accept 5"])
    lines = worker(world, "jobs", "workers").communicate(timeout=90)[0].splitlines()
    deliveries = collections.defaultdict(list)
    for line in lines:
        number, value = line.split(" ", 1)
        deliveries[value].append(int(number))
    equal(dict(deliveries), {"accept 1": [1], "retry 2": [1, 2], "reject 3": [1], "release 4": [1, 2, 3, 4, 5], "accept 5": [1]}, "deliveries")
    described = world.tools.run("kafka-share-groups", "--bootstrap-server", world.bootstrap, "--describe", "--group", "workers").ok()
    line = next(line for line in described.splitlines() if "jobs" in line)
    equal(line.split()[-1], "0", "its lag")


@case("share groups: members share one partition, and what a member that crashed had goes to the others")
def crash(world):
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
        equal([member.poll() for member in members].count(1), 1, "members that crashed")
    finally:
        for member in members:
            member.kill()


@case("share groups: with moldau.share.order=key, members get the records of a key one after the other")
def key_order(world):
    if world.node.target == "kafka":
        raise Skipped("a setting of Moldau's own")
    begin_at_first(world, "orderly", "moldau.share.order=key")
    world.create("orders", 2)
    records = [(i % 40, f"{'retry' if i % 7 == 0 else 'accept'} {i % 40} {i}") for i in range(1200)]
    world.client("librdkafka").produce(world.bootstrap, "orders", [Record(str(key).encode(), value.encode()) for key, value in records], codec="zstd")
    # One pipe for all members keeps their lines in the order of processing.
    reading, writing = os.pipe()
    members = [worker(world, "orders", "orderly", output=writing) for _ in range(3)]
    os.close(writing)
    seen = collections.defaultdict(list)
    with os.fdopen(reading) as lines:
        for line in lines:
            if line != "subscribed\n":
                delivery, value = line.rstrip().split(" ", 1)
                seen[int(value.split()[1])].append(f"{delivery} {value}")
    for member in members:
        equal(member.wait(), 0, "exit code of a member")
    wanted = collections.defaultdict(list)
    for key, value in records:
        wanted[key] += [f"{delivery} {value}" for delivery in ((1, 2) if value.startswith("retry") else (1,))]
    equal(dict(sorted(seen.items())), dict(sorted(wanted.items())), "deliveries by key")


@case("share groups: with moldau.share.retry.backoff.ms, a released record comes again after that time")
def pause(world):
    if world.node.target == "kafka":
        raise Skipped("a setting of Moldau's own")
    begin_at_first(world, "patient", "moldau.share.retry.backoff.ms=1000")
    write(world, "calls", ["retry 1"])
    member = worker(world, "calls", "patient")
    equal(member.stdout.readline(), "1 retry 1\n", "the first delivery")
    began = time.monotonic()
    equal(member.stdout.readline(), "2 retry 1\n", "the second delivery")
    check(0.9 < time.monotonic() - began < 3, f"it came after {time.monotonic() - began:.1f} s")
    equal(member.communicate(timeout=90)[0], "", "further deliveries")


@case("share groups: the command shows what is left, lists dead letters, and sends each record back once")
def dead_letters(world):
    for copies in ("true", "false"):
        group, topic, letters = f"careful-{copies}", f"calls-{copies}", f"dlq.{copies}"
        world.tools.run("kafka-topics", "--bootstrap-server", world.bootstrap, "--create", "--topic", letters, "--partitions", "2",
                        "--config", "errors.deadletterqueue.group.enable=true").ok()
        begin_at_first(world, group, f"errors.deadletterqueue.topic.name={letters}", f"errors.deadletterqueue.copy.record.enable={copies}")
        write(world, topic, ["accept 1", "reject 2", "accept 3", "reject 4"], partitions=2)
        worker(world, topic, group).communicate(timeout=90)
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
        again = sorted(worker(world, topic, group).communicate(timeout=90)[0].splitlines())
        equal(again, ["1 reject 2", "1 reject 4"], "what the group got again")


@case("share groups: the command refuses an invalid setting and says where the valid ones are")
def invalid_setting(world):
    done = subprocess.run([moldau_binary(), "group", "alter", "workers", "--set", "nonsense=1", "-b", world.bootstrap], capture_output=True, text=True, timeout=60)
    equal(done.returncode, 1, f"exit code: {done.stderr}")
    check("nonsense" in done.stderr and "settings of groups" in done.stderr, done.stderr)


@case("share groups: the command moves a group without members")
def seek(world):
    begin_at_first(world, "returning")
    write(world, "visits", [f"accept {i}" for i in range(10)])
    equal(len(worker(world, "visits", "returning").communicate(timeout=90)[0].splitlines()), 10, "records at first")
    moves = moldau(world, "group", "seek", "returning", "--to-offset", "7")[0]["offsets"]
    equal([move["after"] for move in moves], [7], "the move")
    equal(len(worker(world, "visits", "returning").communicate(timeout=90)[0].splitlines()), 3, "records again")
    check(any(group["group"] == "returning" and group["type"] == "share" for group in moldau(world, "group", "list")[0]), "the group is not listed")
