"""Schedule topics (docs/delivery-times.md): to unchanged clients and tools, the target has exactly the delivered records."""
import sys
import time

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource

from tests.clients.ecosystem import install
from tests.harness import share_groups
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Program
from tests.harness.records import commit
from tests.harness.schedules import (DAY_MS, SCHEDULE, TARGET, alter, await_metrics, await_values, begin_transaction, create,
                                     delete_records, deliver_some, end_delay, now_ms, offsets, read, record, values, write)

pytestmark = pytest.mark.moldau_only("Apache Kafka has no schedule topics")

AHEAD = 20


def test_eight_clients_read_the_target(world):
    """kafka-go among them, which would hand a transaction's marker to the program."""
    def places(records):
        return sorted((r.partition, r.offset, r.timestamp, r.key, r.value) for r in records)

    aiokafka = ["env", f"PYTHONPATH={install.python_packages('aiokafka==0.15.0')}", sys.executable, install.CLIENTS / "aiokafka_client.py"]
    others = [Program("aiokafka", aiokafka), *(Program(name, [install.go_client(name)]) for name in ("kafka-go", "sarama"))]
    delivered = deliver_some(world, 100)
    for client in [*world.clients, *others]:
        got = client.consume(world.bootstrap, TARGET, len(delivered), group=client.name)
        equal(places(got), places(delivered), f"what {client.name} read")
        equal(lags(world, client.name), [0, 0], f"the lag of {client.name}")


def test_clients_write_delays(world):
    """A delay counts from the append. The record keeps its key and its own headers."""
    create(world)
    began_ms, names = now_ms(), [client.name for client in world.clients]
    for client in world.clients:
        sent = record(client.name, timestamp=1000, deliver_after=1500)
        sent.headers.append(("trace", b"7"))
        client.produce(world.bootstrap, SCHEDULE, [sent], codec=client.codecs[-1])
    for original, copy in zip(read(world, SCHEDULE), await_values(world, names), strict=True):
        headers = {"trace": b"7", "moldau.delayed.offset": b"%d" % original.offset, "moldau.delayed.timestamp": b"1000"}
        equal((copy.key, dict(copy.headers)), (b"key", headers), f"key and headers of {copy.value}")
        check(began_ms <= original.timestamp <= copy.timestamp - 1500, f"{copy.value} came early")


def test_forwarded_record_waits(world):
    """A program that is far behind keeps the timestamp of the record that it sends to a retry topic."""
    create(world, delay_ms=DAY_MS)
    write(world, [record("failed", timestamp=now_ms() - 2 * DAY_MS), record("at once", deliver_after=0)])
    await_values(world, ["at once"])
    world.tool("kafka-configs", "--alter", "--topic", SCHEDULE, "--add-config", "moldau.schedule.delay.ms=0").ok()
    await_values(world, ["at once", "failed"])


def lags(world, group):
    """Of each partition, as kafka-consumer-groups shows them."""
    rows = [line.split() for line in world.tool("kafka-consumer-groups", "--describe", "--group", group).ok().splitlines()]
    column = next(row for row in rows if "LAG" in row).index("LAG")
    return [int(row[column]) for row in rows if row[:2] == [group, TARGET]]


def test_lag_counts_only_delivered_records(world):
    create(world)
    write(world, [record("read")])
    world.client("librdkafka").consume(world.bootstrap, TARGET, 1, group="workers")
    write(world, [record("tomorrow", deliver_after=DAY_MS)] * 70 + [record("soon", deliver_after=100)] * 30)
    await_metrics(world.node, delivered_records_total=31, waiting_records=70, due_records=0)
    equal(lags(world, "workers"), [30], "the lag")
    eventually(lambda: world.node.metric("kafka_consumergroup_lag", consumergroup="workers") == 30, "the metric has that lag")


def test_delete_records_spares_what_waits(world):
    create(world, delay_ms=DAY_MS)
    write(world, [record("before", deliver_after=0), *[record("waits")] * 5, record("after", deliver_after=0)])
    await_values(world, ["before", "after"])
    equal(delete_records(world.node, TARGET, 2), 2, "the start of the target, once all that was read is deleted")
    eventually(lambda: delete_records(world.node, SCHEDULE, 7) == 1, "the schedule topic starts at the first waiting record")
    end_delay(world.node)
    await_values(world, ["waits"] * 5)
    eventually(lambda: delete_records(world.node, SCHEDULE, 7) == 7, "delivered records can be deleted")


def test_settings_are_described_as_read_only(world):
    """That keeps MirrorMaker from copying them; tests/kafka/test_mirror_maker.py runs it."""
    create(world, delay_ms=1000, priorities=3, group="workers")
    admin, topic = AdminClient({"bootstrap.servers": world.bootstrap}), ConfigResource("topic", SCHEDULE)
    described = admin.describe_configs([topic])[topic].result(TIMEOUT)
    equal({entry.is_read_only for name, entry in described.items() if name.startswith("moldau.")}, {True}, "read-only")


def test_undeliverable_records_are_refused(world):
    create(world, of_target={"cleanup_policy": "compact", "max_message_bytes": 1000})
    invalid = [record("v", deliver_after=-5), record("v", expire_at="tomorrow"), record("v", deliver_at=10**15), record("v", key=None)]
    for refused, error in [*((r, "INVALID_RECORD") for r in invalid), (record("v" * 1000), "MSG_SIZE_TOO_LARGE")]:
        with pytest.raises(AssertionError, match=error):
            world.client("librdkafka").produce(world.bootstrap, SCHEDULE, [refused])
    equal(offsets(world.node, SCHEDULE), (0, 0), "the offsets of the schedule topic")


def test_record_that_the_target_refuses_blocks_no_other(world):
    create(world, delay_ms=DAY_MS)
    write(world, [record("before"), record("large" * 1000), record("after")])
    alter(world.node, TARGET, max_message_bytes=1000)
    end_delay(world.node)
    await_values(world, ["before", "after"])
    await_metrics(world.node, undeliverable_records=1)
    alter(world.node, TARGET, max_message_bytes=10_000)
    await_values(world, ["before", "after", "large" * 1000])


def test_transactions(world):
    """A record waits for its commit, never comes after an abort, and holds up no other."""
    create(world)
    aborting, committing = (begin_transaction(world, name, [record(name)]) for name in ("aborted", "committed"))
    write(world, [record("plain")])
    await_values(world, ["plain"])
    aborting.abort_transaction(TIMEOUT)
    committing.commit_transaction(TIMEOUT)
    await_metrics(world.node, waiting_records=0)
    await_values(world, ["plain", "committed"])


def fill_lanes(world):
    """Writes a backlog for the group `workers`, and then urgent records. Returns the values in the order that is right."""
    create(world, priorities=3, group="workers", max_ahead_records=AHEAD)
    low, middle, high = ([record(f"accept {priority} {n}", priority=priority) for n in range(count)]
                         for priority, count in enumerate((100, 15, 15)))
    write(world, low)
    await_values(world, values(low[:AHEAD]))
    write(world, middle + high)
    await_metrics(world.node, due_records=130 - AHEAD)
    return values(low[:AHEAD] + high + middle + low[AHEAD:])


def test_priorities_at_the_pace_of_a_consumer_group(world):
    wanted = fill_lanes(world)
    world.client("librdkafka").consume(world.bootstrap, TARGET, AHEAD, group="bystanders")
    time.sleep(1)  # its commit must cause nothing
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "workers", "auto.offset.reset": "earliest",
                         "enable.auto.commit": False})
    consumer.subscribe([TARGET])
    got = []
    for committed in range(0, len(wanted), 10):
        got += [message.value().decode() for message in consumer.consume(10, TIMEOUT)]
        eventually(lambda: offsets(world.node, TARGET)[1] == min(committed + AHEAD, len(wanted)), f"{AHEAD} records are uncommitted")
        commit(consumer, [TopicPartition(TARGET, 0, len(got))])
    consumer.close()
    equal(got, wanted, "what the group read")


def test_priorities_at_the_pace_of_a_share_group(world):
    share_groups.begin_at_first(world, "workers")
    wanted = fill_lanes(world)
    equal(share_groups.deliveries(world, TARGET, "workers", len(wanted)), [f"1 {value}" for value in wanted], "what the group got")


def test_only_share_groups_skip_what_expired_after_delivery(world):
    create(world)
    lifetime_ms, wanted = 500, []
    while "accept brief" not in values(read(world)):  # on a slow machine it may expire before its delivery
        lifetime_ms *= 2
        wanted.append("1 accept lasting")
        write(world, [record("accept brief", expire_after=lifetime_ms), record("accept lasting", expire_after=DAY_MS)])
        eventually(lambda: values(read(world)).count("accept lasting") == len(wanted), "both have had their turn")
    expiry_ms = int(dict(read(world)[-2].headers)["moldau.expire.at"])
    eventually(lambda: now_ms() > expiry_ms, "the record has expired")
    share_groups.begin_at_first(world, "workers")
    equal(share_groups.deliveries(world, TARGET, "workers", len(wanted)), wanted, "what the share group got")
    equal(values(read(world))[-2:], ["accept brief", "accept lasting"], "what a consumer gets")
