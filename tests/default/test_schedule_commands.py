"""The moldau CLI and `moldau doctor` on schedule topics (docs/delivery-times.md)."""
import json
import subprocess

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import moldau_binary

pytestmark = pytest.mark.moldau_only("Apache Kafka has no schedule topics")

IN_2100 = 4102444800000
JOURNAL = "__moldau_schedule_state"


def moldau(world, args, lines="", codes=(0,)):
    result = subprocess.run([moldau_binary(), *args.split(), "-b", world.bootstrap], input=lines, capture_output=True, text=True, timeout=TIMEOUT)
    check(result.returncode in codes, f"moldau {args}: {result}")
    return result


def as_json(world, args, **options):
    return json.loads(moldau(world, f"{args} --json", **options).stdout)


def column(world, name):
    return [partition[name] for partition in as_json(world, "topic describe later")["schedule"]["partitions"]]


def await_column(world, name, values):
    eventually(lambda: column(world, name) == values, f"{name} is {values}")


def create(world, options=""):
    world.create("orders", 2)
    moldau(world, f"topic create later --deliver-to orders {options}")
    eventually(lambda: moldau(world, "topic describe later", codes=(0, 1)).stdout, "the broker knows the topic")


def produce_pending(world, *counts):
    for partition, count in enumerate(counts):
        equal(moldau(world, f"produce later -p {partition} -H moldau.deliver.at={IN_2100 + partition}", "waits\n" * count).stderr, "", "warnings")
    await_column(world, "waiting", list(counts))


def test_pending_records(world):
    """`topic describe` and the doctor show pending records, and the cluster is healthy."""
    create(world)
    moldau(world, "produce later -p 0 -H moldau.expire.at=1", "expired\n")
    moldau(world, f"produce later -p 0 -H moldau.expire.at={IN_2100}", "delivered\n")
    produce_pending(world, 3, 2)
    await_column(world, "expired", [1, 0])
    await_column(world, "delivered", [1, 0])
    text = " ".join(moldau(world, "topic describe later").stdout.split())
    check("target orders" in text and "0 3 0 0 1 2100-01-01T00:00:00.000Z" in text, text)
    check("schedule" not in as_json(world, "topic describe orders"), "the target is shown as a schedule topic")
    report = moldau(world, "doctor").stdout
    check("nothing found" in report and "Pending in later: 5 records, 0 due; the next due time is 2100-01-01T00:00:00.000Z" in report, report)


def test_cancel(world):
    """`topic cancel` cancels one record, one partition or everything, and deletes nothing from an ordinary topic."""
    create(world)
    produce_pending(world, 3, 2)
    for args in ("", "-p 0", "--offset 1", "--all -p 0 --offset 1"):
        moldau(world, f"topic cancel later {args}", codes=(2,))
    moldau(world, "topic cancel later --all -p 2", codes=(1,))
    for args, count, remaining in (("-p 0 --offset 1", 1, [2, 2]), ("-p 0 --offset 1", 0, [2, 2]), ("--all -p 1", 2, [2, 0]), ("--all", 2, [0, 0])):
        equal((as_json(world, f"topic cancel later {args}")["cancelled"], column(world, "waiting")), (count, remaining), args)
    produce_pending(world, 1, 1)
    equal(moldau(world, "topic cancel later --all").stdout, "Canceled 2 pending records in later.\n", "the output")
    moldau(world, "produce orders", "kept\n")
    check("not a schedule topic" in moldau(world, "topic cancel orders --all", codes=(1,)).stderr, "no reason is given")
    equal(moldau(world, "consume orders --from-beginning -e").stdout, "kept\n", "the target's records")


def test_missing_target(world):
    """The controller's error message reaches the user."""
    error = moldau(world, "topic create later --deliver-to nowhere", codes=(1,)).stderr
    check("INVALID_CONFIG" in error and "nowhere" in error, error)


def test_ignored_headers(world):
    """`produce` warns once about scheduling headers that the topic ignores. The doctor also reports such headers,
    except in records that a schedule topic has delivered.
    """
    create(world)
    for topic, advice in (("orders", "--deliver-to orders"), ("later", "--set moldau.schedule.priorities")):
        warnings = moldau(world, f"produce {topic} -p 0 -H moldau.deliver.after=0 -H moldau.priority=1", "a\nb\n").stderr.splitlines()
        check(len(warnings) == 1 and advice in warnings[0], warnings)
    await_column(world, "delivered", [2, 0])
    equal({finding["topic"]: finding["evidence"] for finding in as_json(world, "doctor", codes=(10,))["findings"]},
          {"later": ["moldau.priority in 2 sampled records"], "orders": ["moldau.deliver.after in 2 sampled records", "moldau.priority in 2 sampled records"]},
          "the evidence")


@pytest.mark.parametrize("fault, remedy", [("topic delete orders", "topic create orders --partitions 2"),
                                           ("topic alter later --unset moldau.schedule.target", "topic alter later --deliver-to TARGET")], ids=["deleted", "unset"])
def test_stalled_delivery_is_diagnosed(world, fault, remedy):
    """`topic describe` shows a stall, and the doctor's advice resolves it."""
    create(world)
    moldau(world, fault)
    eventually(lambda: all(column(world, "stall")), "delivery stalls")
    moldau(world, "produce later -p 1", "late\n")
    check("Partition 1 is stalled: " in moldau(world, "topic describe later").stdout, "the stall is not shown")
    [finding] = as_json(world, "doctor", codes=(10,))["findings"]
    check(f"moldau {remedy}" in finding["cure"][0], finding)
    moldau(world, remedy.replace("TARGET", "orders"))
    await_column(world, "delivered", [0, 1])


def test_blocked_delivery(world):
    """The doctor reports a record that the target rejects, and a group that does not exist."""
    create(world, "--set moldau.schedule.group=workers --set moldau.schedule.max.ahead.records=1 --set moldau.schedule.delay.ms=86400000")
    moldau(world, "produce later -p 0", "x" * 5000)
    moldau(world, "produce later -p 1", "a\nb\nc\n")
    moldau(world, "topic alter orders --set max.message.bytes=1000")
    eventually(lambda: moldau(world, "produce orders -p 0", "x" * 5000, codes=(0, 1)).returncode, "the limit applies")
    moldau(world, "topic alter later --unset moldau.schedule.delay.ms")
    await_column(world, "undeliverable", [1, 0])
    await_column(world, "awaits_group", [False, True])
    report = moldau(world, "doctor", codes=(10,)).stdout
    check("later-0: offset 0" in report and "group workers, which does not exist" in report, report)


def test_missing_permissions(world):
    """Describe permission on a topic is enough to see pending records, but not to cancel them."""
    world.node = world.start_node(authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer", allow_everyone_if_no_acl_found="true")
    create(world)
    moldau(world, "acl add ANONYMOUS write --topic later")
    eventually(lambda: as_json(world, "topic describe later")["settings"] is None, "access to the configs is denied")
    produce_pending(world, 1, 2)
    equal(as_json(world, "doctor", codes=(11,))["schedules"], [{"topic": "later", "waiting": 3, "due": 0, "next_due_ms": IN_2100}], "schedules in the doctor's report")
    check("TOPIC_AUTHORIZATION_FAILED" in moldau(world, "topic cancel later --all", codes=(1,)).stderr, "no reason is given")


def test_journal(world):
    """The journal is an internal topic, and `log dump` prints its producer id without loss of precision."""
    create(world, "-p 1")
    moldau(world, "produce later", "now\n")
    await_column(world, "delivered", [1])
    equal([JOURNAL in moldau(world, args).stdout for args in ("topic list", "topic list --internal")], [False, True], "listed without and with --internal")
    world.node.stop()
    [segment] = [path for path in world.node.data.glob(f"{JOURNAL}-*/*.log") if path.stat().st_size]
    producer_id = int.from_bytes(segment.read_bytes()[43:51], "big")
    for args in ("-r", "-r --json"):
        check(producer_id >= 2**62 and str(producer_id) in moldau(world, f"log dump {segment} {args}").stdout, f"{producer_id} with {args}")
    moldau(world, f"log verify {segment.parent}")
