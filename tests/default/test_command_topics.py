"""`moldau topic`: trimming, adding partitions, units and typos (docs/command-line.md)."""
import pytest
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.command import as_json, at_terminal, moldau
from tests.harness.console import call_api, ok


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


def test_adding_partitions_warns_about_keys_first(world):
    def count(topic):
        return len(starts(world, topic))

    for topic in ("keyed", "plain"):
        world.create(topic, 2)
    world.create("compacted", cleanup_policy="compact")
    records = "".join(f"key-{number}:v\n" for number in range(3000))
    moldau(world, "produce keyed -K :", records)
    moldau(world, "produce plain", records)
    equal(moldau(world, "topic alter plain -p 3").stderr, "", "warnings without keys")
    check("old value" in moldau(world, "topic alter compacted -p 3 --dry-run").stderr, "no word about compaction")

    code, shown = at_terminal(f"topic alter keyed -p 6 --set retention.ms=1d -b {world.bootstrap}", "n")
    check(code == 1 and "about 67% of the keys" in shown, shown)
    equal((count("keyed"), as_json(world, "topic describe keyed")["settings"]["retention.ms"]["source"]), (2, "default"), "the declined change")
    check("about 67% of the keys" in moldau(world, "topic add-partitions keyed -n 4").stderr, "a script is not warned")
    eventually(lambda: count("keyed") == 6, "the partitions exist")
    moldau(world, "produce keyed -K :", records)
    places = set(moldau(world, "consume keyed --from-beginning -e -f '%k %p'").stdout.splitlines())
    check(0.64 < (len(places) - 3000) / 3000 < 0.70, f"{len(places) - 3000} of 3000 keys moved")


@pytest.mark.moldau_only("uses the console")
def test_config_values_with_units(world):
    moldau(world, "topic create orders --set retention.ms=7d segment.bytes=64MiB")
    eventually(lambda: "orders" in moldau(world, "topic list").stdout, "the topic exists")
    equal((setting(world, "retention.ms"), setting(world, "segment.bytes")), ("604800000", "67108864"), "the values")
    ok(call_api(world, "topics/orders", "PATCH", {"settings": {"retention.ms": "36 hours"}}))
    eventually(lambda: setting(world, "retention.ms") == "129600000", "the console has converted the value")
    check("not a duration" in moldau(world, "topic alter orders --set retention.ms=1GB", code=2).stderr, "a wrong unit")
    moldau(world, "group alter workers --set share.record.lock.duration.ms=45s")
    moldau(world, "cluster config --set log.retention.bytes=1TB")
    eventually(lambda: "1000000000000" in moldau(world, "cluster config").stdout, "the cluster has the value")


def test_mistyped_names(world):
    world.create("orders")
    moldau(world, "group seek billing --topic orders --to-latest")
    for command, name in {"topic describe ordres": "orders", "topic delete order": "orders", "topic alter oders -p 2": "orders",
                          "topic trim Orders --all -y": "orders", "group describe biling": "billing", "group delete billign": "billing",
                          "topic create new --set retension.ms=1d": "retention.ms", "topic alter orders --set cleanup=compact": "cleanup.policy",
                          "group alter billing --set share.delivery.count.limt=3": "share.delivery.count.limit"}.items():
        check(f"Did you mean {name}?" in (error := moldau(world, command, code=1).stderr), f"{command}: {error}")
