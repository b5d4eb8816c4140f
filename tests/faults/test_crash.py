"""Kills a node repeatedly under load. No acknowledged record may be lost, duplicated or reordered.

Three idempotent producers (acks=all) write to several partitions, and a consumer group commits what it reads.
After each restart, every acknowledged record must be at its offset, each producer's records must appear once and
in order, and the group must have its acknowledged offsets. At the end, kafka-dump-log must report no errors.
"""
import random
import time

import pytest

from tests.harness.checks import equal, eventually
from tests.harness.clients import Librdkafka, Record
from tests.harness.ledger import Ledger
from tests.harness.load import Load
from tests.harness.log_files import dump_log_errors
from tests.harness.reading import compare, offset_violations

TOPIC, GROUP, PARTITIONS = "crash", "crash-group", 6


def check_kills(world, kills):
    node = world.node = world.start_node(log_segment_bytes=1048576)
    world.create(TOPIC, PARTITIONS)
    ledger, positions = Ledger(), dict.fromkeys(range(PARTITIONS), 0)
    load = Load(node.bootstrap, TOPIC, GROUP, PARTITIONS, ledger, world.options.seed)
    world.callback(load.stopping.set)
    load.start()

    def check_state(commits, when):
        violations = compare(node, TOPIC, ledger, PARTITIONS, positions) + offset_violations(node, TOPIC, GROUP, PARTITIONS, commits, load)
        equal((violations + load.violations)[:10], [], f"violations {when}")

    for number in range(1, kills + 1):
        # A kill before the first acknowledgment would test nothing, so wait for an acknowledged record, however slow
        # the machine is.
        records, commits = ledger.acknowledged_count(), load.commits
        eventually(lambda: ledger.acknowledged_count() > records, f"round {number}: an acknowledged record")
        if number % 5 == 0:
            eventually(lambda: load.commits > commits, f"round {number}: an acknowledged commit")
        time.sleep(random.uniform(0.05, 1))
        node.kill()
        acknowledged_commits = dict(load.committed)
        node.start()
        check_state(acknowledged_commits, f"after kill {number}")
    load.stop()
    check_state(load.committed, "after the load has stopped")
    equal(ledger.unread(), [], "records that were sent but are missing")
    node.stop()
    equal(dump_log_errors(world.tools, node.data), [], "errors reported by kafka-dump-log")
    node.start()
    positions.update(dict.fromkeys(positions, 0))
    check_state(load.committed, "on a full reread after a clean restart")
    Librdkafka().produce(node.bootstrap, TOPIC, [Record(None, b"9:0:")], idempotent=True)


@pytest.mark.parametrize("shards", [pytest.param(1, marks=pytest.mark.qualify("CI kills only the node with four shards")), 4])
def test_kills(world):
    check_kills(world, 25 * world.options.scale)
