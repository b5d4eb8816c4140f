"""`moldau topic`: trimming, adding partitions, units and typos (docs/command-line.md)."""
import pytest
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.command import as_json, at_terminal, moldau
from tests.harness.console import ok


def starts(world, topic="orders"):
    return [partition["start_offset"] for partition in as_json(world, f"topic describe {topic}")["partitions"]]


def setting(world, name):
    return as_json(world, "topic describe orders")["settings"][name]["value"]


def test_trim_to_an_offset_a_time_and_the_end(world):
    world.create("orders", 2, retention_ms=-1)
    producer = Producer({"bootstrap.servers": world.bootstrap})
    for partition in (0, 1):
        for day in range(1, 11):
            producer.produce("orders", b"x", partition=partition, timestamp=1_704_067_200_000 + (day - 1 + partition) * 86_400_000)
    equal(producer.flush(TIMEOUT), 0, "unsent records")
    moldau(world, "group seek slow --topic orders --to-offset 3")
    moldau(world, "group seek current --topic orders --to-latest")

    plan = as_json(world, "topic trim orders --before 2024-01-06 --dry-run")
    equal((plan["deleted"], plan["unread"]), (9, {"slow": 3}), "the plan")
    check("--yes" in moldau(world, "topic trim orders --all", code=2).stderr, "a script needs no --yes")
    check("it ends at 10" in moldau(world, "topic trim orders --offset 11 -y", code=1).stderr, "an offset past the end")
    for mistake in ("--before 120", "--before 2100-01-01", "--offset -1", "--all --offset 1", ""):
        moldau(world, f"topic trim orders -y {mistake}", code=2)
    code, shown = at_terminal(f"topic trim orders --all -b {world.bootstrap}", "n")
    check(code == 1 and "Group slow has not read 14" in shown and "current" not in shown and world.bootstrap in shown, shown)
    equal(starts(world), [0, 0], "start offsets before anything was confirmed")

    equal(at_terminal(f"topic trim orders:1 --offset 2 -b {world.bootstrap}", "y")[0], 0, "exit code")
    equal(starts(world), [0, 2], "start offsets after --offset")
    check("Deleted 7 records" in moldau(world, "topic trim orders --before 2024-01-06 -y").stdout, "the summary")
    equal(starts(world), [5, 4], "start offsets after --before")
    moldau(world, "topic trim orders --all -y")
    equal(starts(world), [10, 10], "start offsets after --all")
    check("nothing was deleted" in moldau(world, "topic trim orders --all -y").stdout, "trimming an empty topic")


def test_trim_protects_state_and_open_transactions(world):
    check("own state" in moldau(world, "topic trim __consumer_offsets --all -y", code=1).stderr, "an internal topic")
    world.create("orders", cleanup_policy="compact")
    producer = Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "open", "transaction.timeout.ms": 600_000})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    producer.produce("orders", b"v", b"k")
    equal(producer.flush(TIMEOUT), 0, "unsent records")
    moldau(world, moldau(world, "topic trim orders --all -y", code=1).stderr.partition("To allow it: moldau ")[2])
    eventually(lambda: setting(world, "retention.ms") == "-1", "the advice has taken effect")
    check("open transaction at offset 0" in moldau(world, "topic trim orders --all -y", code=1).stderr, "no protection")
    equal(starts(world), [0], "start offsets")
    check("a key disappears" in moldau(world, "topic trim orders --all --force --dry-run").stdout, "no word about compaction")
    moldau(world, "topic trim orders --all --force -y")
    equal(starts(world), [1], "start offsets after --force")


@pytest.mark.moldau_only("Apache Kafka has no schedule topics")
def test_trim_keeps_pending_records(world):
    world.create("orders")
    moldau(world, "topic create later --deliver-to orders")
    moldau(world, "produce later -H moldau.deliver.at=4102444800000", "waits\n")
    check("moldau topic cancel later --all" in moldau(world, "topic trim later --all -y", code=1).stderr, "no advice")
    equal(starts(world, "later"), [0], "start offsets")
