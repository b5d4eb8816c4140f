"""SIGKILL while partitions move between log directories under idempotent load. No record may be lost, duplicated or
reordered, and each partition must end up in exactly one directory.
"""
import random
import shutil
import threading
import time

from confluent_kafka.admin import AdminClient, NewTopic

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.directories import node_with_directories, reassign, wait_for_moves
from tests.harness.ledger import Ledger
from tests.harness.load import Load
from tests.harness.log_files import dump_log_errors
from tests.harness.reading import compare, offset_violations

TOPIC, GROUP, PARTITIONS = "moving", "moving-group", 4


def live_directories(node):
    """Returns partition -> the directories that contain its current log."""
    return {p: [d.name for d in node.directories if (d / f"{TOPIC}-{p}").is_dir()] for p in range(PARTITIONS)}


class Mover(threading.Thread):
    """Requests moves constantly, and retries while the node is down."""

    def __init__(self, world, node, rng):
        super().__init__(daemon=True)
        self.world, self.node, self.rng = world, node, rng
        self.stopping = threading.Event()
        self.accepted_moves = 0

    def run(self):
        while not self.stopping.is_set():
            partition, target = self.rng.randrange(PARTITIONS), self.rng.choice(self.node.directories)
            try:
                if reassign(self.world, self.node, {f"{TOPIC}-{partition}": target}, "execute", "--additional").code == 0:
                    self.accepted_moves += 1
            except AssertionError:
                time.sleep(0.1)  # the node is down


def test_kills(world):
    """SIGKILL during moves under idempotent load loses no data."""
    node = node_with_directories(world, "moldau", "kills", log_segment_bytes=1048576)
    ledger, rng = Ledger(), random.Random(world.options.seed)
    positions = dict.fromkeys(range(PARTITIONS), 0)
    load = mover = None
    with node:
        node.start()
        try:
            admin = AdminClient({"bootstrap.servers": node.bootstrap, "log_level": 0})
            admin.create_topics([NewTopic(TOPIC, PARTITIONS, 1)])[TOPIC].result(TIMEOUT)
            load = Load(node.bootstrap, TOPIC, GROUP, PARTITIONS, ledger, world.options.seed)
            load.start()
            mover = Mover(world, node, rng)
            mover.start()
            for number in range(12 * world.options.scale):
                accepted_moves = mover.accepted_moves
                eventually(lambda: mover.accepted_moves > accepted_moves, f"round {number}: a move is accepted")
                time.sleep(random.uniform(0, 2))
                node.kill()
                commits = dict(load.committed)
                node.start()
                violations = compare(node, TOPIC, ledger, PARTITIONS, positions) + offset_violations(node, TOPIC, GROUP, PARTITIONS, commits, load)
                check(not violations and not load.violations, f"round {number}: " + "\n".join((violations + load.violations)[:10]))
            mover.stopping.set()
            mover.join(TIMEOUT)
            load.stop()
            wait_for_moves(world, node)
            violations = compare(node, TOPIC, ledger, PARTITIONS, positions) + load.violations
            check(not violations, "\n".join(violations[:10]))
            equal(ledger.unread(), [], "records that were sent but are missing")
            locations = live_directories(node)
            check(all(len(directories) == 1 for directories in locations.values()), f"a partition is in no directory, or in two: {locations}")
            node.stop()
            for directory in node.directories:
                for old in directory.glob("*-delete"):
                    shutil.rmtree(old)  # files of deleted logs need not be valid
                equal(dump_log_errors(world.tools, directory), [], f"errors reported by kafka-dump-log in {directory.name}")
        finally:
            if load:
                load.stopping.set()
            if mover:
                mover.stopping.set()
