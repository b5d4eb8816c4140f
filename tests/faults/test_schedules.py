"""Schedule topics deliver each record exactly once and in bounded memory, through kills and damage."""
import shutil

import pytest

from tests.harness import raw
from tests.harness.checks import check, equal, eventually
from tests.harness.cluster import replicas_on
from tests.harness.scheduled_load import ScheduledLoad
from tests.harness.schedules import (DAY_MS, JOURNAL, SCHEDULE, TARGET, await_metrics, await_values, create, delete_records,
                                     end_delay, offsets, read, record, values, write)

pytestmark = pytest.mark.moldau_only("Apache Kafka has no schedule topics")

QUICK_CHECKPOINTS = {"log.flush.offset.checkpoint.interval.ms": "200"}
EARLY = [record(f"early {n}", deliver_after=0) for n in range(10)]
LATE = [record(f"late {n}", key=f"key {n}") for n in range(10)]


def test_leaders_are_killed_under_load(world):
    """Each node dies in turn, and with it leaders of the schedule topic, of the target and of the journal."""
    cluster = world.new_cluster(controller=None, peers=0, guests=3)
    cluster.start()
    replicas, safe = replicas_on(cluster.brokers, 3), {"min.insync.replicas": "2"}
    cluster.create_topic(TARGET, [brokers[::-1] for brokers in replicas], safe | {"message.timestamp.type": "LogAppendTime"})
    cluster.create_topic(SCHEDULE, replicas, safe | {"moldau.schedule.target": TARGET})
    with ScheduledLoad(cluster) as load:
        for broker in cluster.brokers * world.options.scale:
            load.await_delivery()
            broker.kill()
            load.await_delivery()
            cluster.make_whole()
        load.verify()


def deliver_every_other(node):
    """Has EARLY delivered, each in a batch of its own. LATE wait between them."""
    for count, pair in enumerate(zip(LATE, EARLY), 1):
        write(node, pair, idempotent=False)
        await_metrics(node, delivered_records_total=count)


def empty_target(leader, replicas):
    """Waits for the checkpoints, without which the deleted records would be back after a kill."""
    delete_records(leader, TARGET, len(EARLY))
    for file in (node.data / "log-start-offset-checkpoint" for node in replicas):
        eventually(lambda: file.exists() and f"{TARGET} 0 {len(EARLY)}" in file.read_text(), f"{file} has the new start")


def test_target_was_emptied_before_a_kill(world):
    world.node = world.start_node(QUICK_CHECKPOINTS)
    create(world, delay_ms=DAY_MS)
    deliver_every_other(world.node)
    empty_target(world.node, [world.node])
    world.node.kill()
    world.node.start()
    end_delay(world.node)
    await_values(world, values(LATE))


def test_target_was_compacted_before_a_kill(world):
    """Another producer's record has replaced all that were delivered."""
    node = world.node = world.start_node(log_cleaner_backoff_ms=100)
    create(world, of_target={"cleanup_policy": "compact", "segment_ms": 1, "min_cleanable_dirty_ratio": 0}, delay_ms=DAY_MS)
    deliver_every_other(node)
    eventually(lambda: write(node, [record("other")], TARGET) or set(values(read(node))) == {"other"}, "the target is compacted")
    end = offsets(node, TARGET)[1]
    node.kill()
    node.start()
    end_delay(node)
    eventually(lambda: values(read(node))[-len(LATE):] == values(LATE), "the other records are delivered")
    equal(offsets(node, TARGET)[1], end + len(LATE), "the end of the target")


def flip_bit(segment, position):
    data = bytearray(segment.read_bytes())
    data[position] ^= 8
    segment.write_bytes(data)


DAMAGE = {
    "bit_in_the_middle": lambda segment: flip_bit(segment, segment.stat().st_size // 2),
    "bit_in_the_last_entry": lambda segment: flip_bit(segment, -3),
    "half_is_lost": lambda segment: segment.write_bytes(segment.read_bytes()[:segment.stat().st_size // 2]),
    "all_is_lost": lambda segment: shutil.rmtree(segment.parent),
}


def journal_segment(node):
    (segment,) = (file for file in node.data.glob(f"{JOURNAL}-*/*.log") if file.stat().st_size)
    return segment


@pytest.mark.parametrize("damage", DAMAGE)
def test_only_replica_of_the_journal_is_damaged(world, damage):
    create(world, delay_ms=DAY_MS)
    deliver_every_other(world.node)
    world.node.stop()
    DAMAGE[damage](journal_segment(world.node))
    world.node.start()
    end_delay(world.node)
    await_values(world, values(EARLY + LATE))


def test_leader_of_the_journal_is_damaged(world):
    """The target has been emptied, so only the journal's other replicas know what was delivered."""
    cluster = world.new_cluster(controller=None, peers=0, guests=3)
    for broker in cluster.brokers:
        broker.properties |= QUICK_CHECKPOINTS
    cluster.start()
    cluster.create_topic(TARGET, [[1, 2, 3]])
    cluster.create_topic(SCHEDULE, [[1, 2, 3]], {"moldau.schedule.target": TARGET, "moldau.schedule.delay.ms": str(DAY_MS)})
    write(cluster, [r for pair in zip(LATE, EARLY) for r in pair])
    await_values(cluster, values(EARLY))
    cluster.make_whole()

    def leader(topic, partition=0):
        return cluster.broker(cluster.look().topics[topic][partition].leader)

    empty_target(leader(TARGET), cluster.brokers)
    damaged = leader(JOURNAL, int(journal_segment(cluster.guest).parent.name.rpartition("-")[2]))
    for broker in cluster.brokers:
        broker.kill()
    DAMAGE["bit_in_the_middle"](journal_segment(damaged))
    cluster.make_whole()
    end_delay(cluster.guest)
    await_values(cluster, values(LATE))


def test_large_records_are_due_at_once(world):
    """They are small on disk, and 400 MiB once decompressed."""
    create(world, delay_ms=DAY_MS)
    for _ in range(50):
        write(world, [record("0" * (8 << 20))], codec="zstd", idempotent=False)
    end_delay(world.node)
    await_metrics(world.node, delivered_records_total=50)
    check(world.node.peak_mib() < 200, f"the node took {world.node.peak_mib()} MiB")


def test_restart_needs_no_memory_for_delivered_records(world):
    """One record is due tomorrow, and three million have passed it."""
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
        equal(raw.produce(node.port, SCHEDULE, batch).error, 0, "the error of a batch")
    await_metrics(node, delivered_records_total=3_000_001)
    after = peak_after_restart()
    check(after < before + 24, f"a restart took {before} MiB before these records, and {after} MiB after them")
    eventually(lambda: offsets(node, TARGET) == (0, 3_000_002), "the target has each record once")
