"""Schedule topics (docs/delivery-times.md): unmodified clients and tools see exactly the delivered records in the
target topic.
"""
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
                                     delete_records, deliver_some, remove_delay, now_ms, offsets, read, record, values, write)

pytestmark = pytest.mark.moldau_only("Apache Kafka has no schedule topics")

AHEAD = 20


@pytest.mark.qualify("installs three more clients")
def test_eight_clients_read_the_target(world):
    """Includes kafka-go, which would expose a transaction marker to the application."""
    def positions(records):
        return sorted((r.partition, r.offset, r.timestamp, r.key, r.value) for r in records)

    aiokafka = ["env", f"PYTHONPATH={install.python_packages('aiokafka==0.15.0')}", sys.executable, install.CLIENTS / "aiokafka_client.py"]
    others = [Program("aiokafka", aiokafka), *(Program(name, [install.go_client(name)]) for name in ("kafka-go", "sarama"))]
    delivered = deliver_some(world, 100)
    for client in [*world.clients, *others]:
        consumed = client.consume(world.bootstrap, TARGET, len(delivered), group=client.name)
        equal(positions(consumed), positions(delivered), f"the records that {client.name} consumed")
        equal(lags(world, client.name), [0, 0], f"the lag of {client.name}")


def test_clients_write_delays(world):
    """A delay is measured from the append time. The record keeps its key and user headers."""
    create(world)
    start_ms, names = now_ms(), [client.name for client in world.clients]
    for client in world.clients:
        sent = record(client.name, timestamp=1000, deliver_after=1500)
        sent.headers.append(("trace", b"7"))
        client.produce(world.bootstrap, SCHEDULE, [sent], codec=client.codecs[-1])
    for original, copy in zip(read(world, SCHEDULE), await_values(world, names), strict=True):
        headers = {"trace": b"7", "moldau.delayed.offset": b"%d" % original.offset, "moldau.delayed.timestamp": b"1000"}
        equal((copy.key, dict(copy.headers)), (b"key", headers), f"key and headers of {copy.value}")
        check(start_ms <= original.timestamp <= copy.timestamp - 1500, f"{copy.value} was delivered early")


def test_forwarded_record_waits(world):
    """A lagging application forwards a record to a retry topic with its original timestamp."""
    create(world, delay_ms=DAY_MS)
    write(world, [record("failed", timestamp=now_ms() - 2 * DAY_MS), record("at once", deliver_after=0)])
    await_values(world, ["at once"])
    world.tool("kafka-configs", "--alter", "--topic", SCHEDULE, "--add-config", "moldau.schedule.delay.ms=0").ok()
    await_values(world, ["at once", "failed"])


def lags(world, group):
    """Returns each partition's lag, as reported by kafka-consumer-groups."""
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
    eventually(lambda: world.node.metric("kafka_consumergroup_lag", consumergroup="workers") == 30, "the metric reports the same lag")


def test_delete_records_keeps_pending_records(world):
    create(world, delay_ms=DAY_MS)
    write(world, [record("before", deliver_after=0), *[record("waits")] * 5, record("after", deliver_after=0)])
    await_values(world, ["before", "after"])
    equal(delete_records(world.node, TARGET, 2), 2, "the target's log start offset after DeleteRecords")
    eventually(lambda: delete_records(world.node, SCHEDULE, 7) == 1, "the schedule topic starts at the first pending record")
    remove_delay(world.node)
    await_values(world, ["waits"] * 5)
    eventually(lambda: delete_records(world.node, SCHEDULE, 7) == 7, "delivered records can be deleted")


def test_settings_are_described_as_read_only(world):
    """This stops MirrorMaker from copying them; see tests/kafka/test_mirror_maker.py."""
    create(world, delay_ms=1000, priorities=3, group="workers")
    admin, topic = AdminClient({"bootstrap.servers": world.bootstrap}), ConfigResource("topic", SCHEDULE)
    configs = admin.describe_configs([topic])[topic].result(TIMEOUT)
    equal({entry.is_read_only for name, entry in configs.items() if name.startswith("moldau.")}, {True}, "read-only")


def test_undeliverable_records_are_rejected(world):
    create(world, target_configs={"cleanup_policy": "compact", "max_message_bytes": 1000})
    invalid = [record("v", deliver_after=-5), record("v", expire_at="tomorrow"), record("v", deliver_at=10**15), record("v", key=None)]
    for rejected, error in [*((r, "INVALID_RECORD") for r in invalid), (record("v" * 1000), "MSG_SIZE_TOO_LARGE")]:
        with pytest.raises(AssertionError, match=error):
            world.client("librdkafka").produce(world.bootstrap, SCHEDULE, [rejected])
    equal(offsets(world.node, SCHEDULE), (0, 0), "the offsets of the schedule topic")


def test_record_rejected_by_the_target_does_not_block_others(world):
    create(world, delay_ms=DAY_MS)
    write(world, [record("before"), record("large" * 1000), record("after")])
    alter(world.node, TARGET, max_message_bytes=1000)
    remove_delay(world.node)
    await_values(world, ["before", "after"])
    await_metrics(world.node, undeliverable_records=1)
    alter(world.node, TARGET, max_message_bytes=10_000)
    await_values(world, ["before", "after", "large" * 1000])


def test_transactions(world):
    """A transactional record is delivered only after its commit, never after an abort, and does not block other
    records.
    """
    create(world)
    aborting, committing = (begin_transaction(world, name, [record(name)]) for name in ("aborted", "committed"))
    write(world, [record("plain")])
    await_values(world, ["plain"])
    aborting.abort_transaction(TIMEOUT)
    committing.commit_transaction(TIMEOUT)
    await_metrics(world.node, waiting_records=0)
    await_values(world, ["plain", "committed"])


def fill_priority_backlog(world):
    """Writes a backlog for the group `workers`, then higher-priority records. Returns the values in the expected
    delivery order.
    """
    create(world, priorities=3, group="workers", max_ahead_records=AHEAD)
    low, middle, high = ([record(f"accept {priority} {n}", priority=priority) for n in range(count)]
                         for priority, count in enumerate((100, 15, 15)))
    write(world, low)
    await_values(world, values(low[:AHEAD]))
    write(world, middle + high)
    await_metrics(world.node, due_records=130 - AHEAD)
    return values(low[:AHEAD] + high + middle + low[AHEAD:])


def test_priorities_at_the_pace_of_a_consumer_group(world):
    expected = fill_priority_backlog(world)
    world.client("librdkafka").consume(world.bootstrap, TARGET, AHEAD, group="bystanders")
    time.sleep(1)  # another group's commit must not trigger deliveries
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "workers", "auto.offset.reset": "earliest",
                         "enable.auto.commit": False})
    consumer.subscribe([TARGET])
    consumed = []
    for committed in range(0, len(expected), 10):
        consumed += [message.value().decode() for message in consumer.consume(10, TIMEOUT)]
        eventually(lambda: offsets(world.node, TARGET)[1] == min(committed + AHEAD, len(expected)), f"{AHEAD} records are uncommitted")
        commit(consumer, [TopicPartition(TARGET, 0, len(consumed))])
    consumer.close()
    equal(consumed, expected, "the records that the group consumed")


def test_priorities_at_the_pace_of_a_share_group(world):
    share_groups.start_from_earliest(world, "workers")
    expected = fill_priority_backlog(world)
    equal(share_groups.deliveries(world, TARGET, "workers", len(expected)), [f"1 {value}" for value in expected], "the records delivered to the group")


def test_only_share_groups_skip_records_that_expired_after_delivery(world):
    create(world)
    lifetime_ms, expected = 500, []
    while "accept brief" not in values(read(world)):  # on a slow machine it may expire before its delivery
        lifetime_ms *= 2
        expected.append("1 accept lasting")
        write(world, [record("accept brief", expire_after=lifetime_ms), record("accept lasting", expire_after=DAY_MS)])
        eventually(lambda: values(read(world)).count("accept lasting") == len(expected), "both records have been processed")
    expiry_ms = int(dict(read(world)[-2].headers)["moldau.expire.at"])
    eventually(lambda: now_ms() > expiry_ms, "the record has expired")
    share_groups.start_from_earliest(world, "workers")
    equal(share_groups.deliveries(world, TARGET, "workers", len(expected)), expected, "the records delivered to the share group")
    equal(values(read(world))[-2:], ["accept brief", "accept lasting"], "the records that a consumer receives")
