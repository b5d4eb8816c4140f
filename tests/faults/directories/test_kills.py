"""kill -9 while partitions move between directories under idempotent load. No record may be lost, duplicated or out of order, and each partition must
be in one directory."""
import random
import shutil
import threading
import time

from confluent_kafka.admin import AdminClient, NewTopic

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.directories import node_with_directories, reassign, wait_until_done
from tests.harness.ledger import Ledger
from tests.harness.load import Load
from tests.harness.log_files import faults_in_files
from tests.harness.reading import compare, offset_faults

TOPIC, GROUP, PARTITIONS = "moving", "moving-group", 4


def live_directories(node):
    """Returns partition -> the directories that contain its current log."""
    return {p: [d.name for d in node.directories if (d / f"{TOPIC}-{p}").is_dir()] for p in range(PARTITIONS)}


class Mover(threading.Thread):
    """Requests moves constantly, and retries while the node is down."""

    def __init__(self, world, node, chance):
        super().__init__(daemon=True)
        self.world, self.node, self.chance = world, node, chance
        self.stopping = threading.Event()
        self.asked = 0

    def run(self):
        while not self.stopping.is_set():
            partition, target = self.chance.randrange(PARTITIONS), self.chance.choice(self.node.directories)
            try:
                if reassign(self.world, self.node, {f"{TOPIC}-{partition}": target}, "execute", "--additional").code == 0:
                    self.asked += 1
            except AssertionError:
                time.sleep(0.1)  # the node is down


def test_kills(world):
    """Kill -9 during moves under idempotent load loses nothing."""
    node = node_with_directories(world, "moldau", "kills", log_segment_bytes=1048576)
    ledger, chance = Ledger(), random.Random(world.options.seed)
    positions = dict.fromkeys(range(PARTITIONS), 0)
    load = mover = None
    with node:
        node.start()
        try:
            admin = AdminClient({"bootstrap.servers": node.bootstrap, "log_level": 0})
            admin.create_topics([NewTopic(TOPIC, PARTITIONS, 1)])[TOPIC].result(TIMEOUT)
            load = Load(node.bootstrap, TOPIC, GROUP, PARTITIONS, ledger, world.options.seed)
            load.start()
            mover = Mover(world, node, chance)
            mover.start()
            for number in range(12 * world.options.scale):
                asked = mover.asked
                eventually(lambda: mover.asked > asked, f"round {number}: a move is accepted")
                time.sleep(random.uniform(0, 2))
                node.kill()
                commits = dict(load.committed)
                node.start()
                faults = compare(node, TOPIC, ledger, PARTITIONS, positions) + offset_faults(node, TOPIC, GROUP, PARTITIONS, commits, load)
                check(not faults and not load.faults, f"round {number}: " + "\n".join((faults + load.faults)[:10]))
            mover.stopping.set()
            mover.join(TIMEOUT)
            load.stop()
            wait_until_done(world, node)
            faults = compare(node, TOPIC, ledger, PARTITIONS, positions) + load.faults
            check(not faults, "\n".join(faults[:10]))
            equal(ledger.unread(), [], "records that were sent and are not there")
            places = live_directories(node)
            check(all(len(where) == 1 for where in places.values()), f"a partition is in no directory, or in two: {places}")
            node.stop()
            for directory in node.directories:
                for old in directory.glob("*-delete"):
                    shutil.rmtree(old)  # deleted logs need no valid files
                equal(faults_in_files(world.tools, directory), [], f"faults that kafka-dump-log found in {directory.name}")
        finally:
            if load:
                load.stopping.set()
            if mover:
                mover.stopping.set()
