"""Schedule topics deliver each record exactly once and in bounded memory, despite crashes and corruption."""
import shutil

import pytest

from tests.harness import raw
from tests.harness.checks import check, equal, eventually
from tests.harness.cluster import replicas_on
from tests.harness.scheduled_load import ScheduledLoad
from tests.harness.schedules import (DAY_MS, JOURNAL, SCHEDULE, TARGET, await_metrics, await_values, create, delete_records,
                                     remove_delay, offsets, read, record, values, write)

pytestmark = pytest.mark.moldau_only("Apache Kafka has no schedule topics")

QUICK_CHECKPOINTS = {"log.flush.offset.checkpoint.interval.ms": "200"}
EARLY = [record(f"early {n}", deliver_after=0) for n in range(10)]
LATE = [record(f"late {n}", key=f"key {n}") for n in range(10)]


def test_leaders_are_killed_under_load(world):
    """Kills each node in turn, which takes down leaders of the schedule topic, the target and the journal."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    cluster.start()
    replicas, min_isr_config = replicas_on(cluster.brokers, 3), {"min.insync.replicas": "2"}
    cluster.create_topic(TARGET, [brokers[::-1] for brokers in replicas], min_isr_config | {"message.timestamp.type": "LogAppendTime"})
    cluster.create_topic(SCHEDULE, replicas, min_isr_config | {"moldau.schedule.target": TARGET})
    with ScheduledLoad(cluster) as load:
        for broker in cluster.brokers * world.options.scale:
            load.await_delivery()
            broker.kill()
            load.await_delivery()
            cluster.ensure_healthy()
        load.verify()


def deliver_every_other(node):
    """Interleaves LATE and EARLY records. Each EARLY record is delivered in its own batch; the LATE ones stay
    pending.
    """
    for count, pair in enumerate(zip(LATE, EARLY), 1):
        write(node, pair, idempotent=False)
        await_metrics(node, delivered_records_total=count)


def empty_target(leader, replicas):
    """Deletes the target topic's records and waits for the log start offset checkpoints. Without those checkpoints,
    a crash would resurrect the deleted records.
    """
    delete_records(leader, TARGET, len(EARLY))
    for file in (node.data / "log-start-offset-checkpoint" for node in replicas):
        eventually(lambda: file.exists() and f"{TARGET} 0 {len(EARLY)}" in file.read_text(), f"{file} has the new log start offset")


def test_target_was_emptied_before_a_crash(world):
    world.node = world.start_node(QUICK_CHECKPOINTS)
    create(world, delay_ms=DAY_MS)
    deliver_every_other(world.node)
    empty_target(world.node, [world.node])
    world.node.kill()
    world.node.start()
    remove_delay(world.node)
    await_values(world, values(LATE))


def test_target_was_compacted_before_a_crash(world):
    """Records are not delivered twice even though compaction has removed them from the target topic."""
    node = world.node = world.start_node(log_cleaner_backoff_ms=100)
    create(world, target_configs={"cleanup_policy": "compact", "segment_ms": 1, "min_cleanable_dirty_ratio": 0}, delay_ms=DAY_MS)
    deliver_every_other(node)
    eventually(lambda: write(node, [record("other")], TARGET) or set(values(read(node))) == {"other"}, "the target is compacted")
    end = offsets(node, TARGET)[1]
    node.kill()
    node.start()
    remove_delay(node)
    eventually(lambda: values(read(node))[-len(LATE):] == values(LATE), "the other records are delivered")
    equal(offsets(node, TARGET)[1], end + len(LATE), "the target's end offset")


def flip_bit(segment, position):
    data = bytearray(segment.read_bytes())
    data[position] ^= 8
    segment.write_bytes(data)


CORRUPTIONS = {
    "bit_in_the_middle": lambda segment: flip_bit(segment, segment.stat().st_size // 2),
    "bit_in_the_last_entry": lambda segment: flip_bit(segment, -3),
    "half_is_lost": lambda segment: segment.write_bytes(segment.read_bytes()[:segment.stat().st_size // 2]),
    "all_is_lost": lambda segment: shutil.rmtree(segment.parent),
}


def journal_segment(node):
    (segment,) = (file for file in node.data.glob(f"{JOURNAL}-*/*.log") if file.stat().st_size)
    return segment


@pytest.mark.parametrize("corruption", CORRUPTIONS)
def test_only_journal_replica_is_corrupt(world, corruption):
    create(world, delay_ms=DAY_MS)
    deliver_every_other(world.node)
    world.node.stop()
    CORRUPTIONS[corruption](journal_segment(world.node))
    world.node.start()
    remove_delay(world.node)
    await_values(world, values(EARLY + LATE))


def test_journal_leader_is_corrupt(world):
    """The target has been emptied, so only the journal's other replicas know what was delivered."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    for broker in cluster.brokers:
        broker.properties |= QUICK_CHECKPOINTS
    cluster.start()
    cluster.create_topic(TARGET, [[1, 2, 3]])
    cluster.create_topic(SCHEDULE, [[1, 2, 3]], {"moldau.schedule.target": TARGET, "moldau.schedule.delay.ms": str(DAY_MS)})
    write(cluster, [r for pair in zip(LATE, EARLY) for r in pair])
    await_values(cluster, values(EARLY))
    cluster.ensure_healthy()

    def leader(topic, partition=0):
        return cluster.broker(cluster.metadata().topics[topic][partition].leader)

    empty_target(leader(TARGET), cluster.brokers)
    victim = leader(JOURNAL, int(journal_segment(cluster.broker_under_test).parent.name.rpartition("-")[2]))
    for broker in cluster.brokers:
        broker.kill()
    CORRUPTIONS["bit_in_the_middle"](journal_segment(victim))
    cluster.ensure_healthy()
    remove_delay(cluster.broker_under_test)
    await_values(cluster, values(LATE))


def test_many_large_records_become_due_together(world):
    """The records are small on disk but 400 MiB when decompressed."""
    create(world, delay_ms=DAY_MS)
    for _ in range(50):
        write(world, [record("0" * (8 << 20))], codec="zstd", idempotent=False)
    remove_delay(world.node)
    await_metrics(world.node, delivered_records_total=50)
    check(world.node.peak_mib() < 150, f"peak memory was {world.node.peak_mib()} MiB")


def test_restart_needs_no_memory_for_delivered_records(world):
    """One record is due tomorrow, and three million later records have already been delivered."""
    node, batch = world.node, raw.batch([raw.record(offset_delta=n) for n in range(10_000)])
    create(world, delay_ms=1)
    write(node, [record("tomorrow", deliver_after=DAY_MS)])

    def peak_after_restart():
        node.stop()
        node.start()
        write(node, [record("now")])
        eventually(lambda: node.metric("moldau_schedule_delivered_records_total"), "delivery resumes")
        await_metrics(node, waiting_records=1)
        return node.peak_mib()

    before = peak_after_restart()
    for _ in range(300):
        equal(raw.produce(node.port, SCHEDULE, batch).error, 0, "Produce error code")
    await_metrics(node, delivered_records_total=3_000_001)
    after = peak_after_restart()
    check(after < before + 24, f"a restart used {before} MiB before these records, and {after} MiB after them")
    eventually(lambda: offsets(node, TARGET) == (0, 3_000_002), "the target has each record once")
