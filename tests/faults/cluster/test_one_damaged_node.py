"""Whatever happens to the files of one node of three, nothing acknowledged is lost and the others go on.

A sample, on real processes, of what the simulator's sweep tries in full (docs/internals/simulation.md).
"""
import os
import shutil
import signal
import struct
import subprocess
import threading
import time

import pytest
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.log_files import batches, difference

TOPIC = "kept"
PARTITION, METADATA = f"{TOPIC}-0", "__cluster_metadata-0"
BASE_OFFSET, LEADER_EPOCH = 0, 12  # positions in a batch
VICTIM = 3
# Until a batch is this old, readers may get it from memory or without verification (docs/internals/scrubbing.md).
UNVERIFIED_SECONDS = 0.3
PROPERTIES = {"broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "500", "replica.lag.time.max.ms": "3000",
              "replica.high.watermark.checkpoint.interval.ms": "200"}


class Scene:
    """Three nodes that are brokers and controllers, and a partition that the victim leads."""

    def __init__(self, world):
        self.cluster = world.new_cluster(controller=None, peers=0, guests=3)
        self.victim = self.cluster.broker(VICTIM)
        self.sound = [node for node in self.cluster.brokers if node is not self.victim]
        self.older = world.folder / "older"
        self.written = []
        for node in self.cluster.brokers:
            node.properties.update(PROPERTIES)

    def begin(self):
        self.cluster.make_whole()
        self.cluster.create_topic(TOPIC, [[VICTIM, 1, 2]], {"internal.segment.bytes": "2000"})
        self.write(30)
        self.victim.freeze()
        shutil.copytree(self.victim.data, self.older)
        self.victim.thaw()
        self.write(30)

    def write(self, count):
        """Writes batches of five records."""
        values = [f"{n:04}-" + "x" * 100 for n in range(len(self.written), len(self.written) + count)]
        subprocess.run(["kcat", "-P", "-b", self.sound[0].bootstrap, "-t", TOPIC, "-p", "0", "-X", "enable.idempotence=true",
                        "-X", "batch.num.messages=5"], input="\n".join(values), text=True, check=True, timeout=TIMEOUT)
        self.written += values

    def check_records(self, may_fail_over=False):
        """Checks that a consumer reads all that was written, at the right offsets."""
        # A new leader's high watermark lags until its followers have fetched, and kcat would take it for the end.
        until = f"-c{len(self.written)}" if may_fail_over else "-e"
        done = subprocess.run(["kcat", "-C", "-b", self.sound[0].bootstrap, "-t", TOPIC, "-p", "0", "-o", "beginning", until, "-q",
                               "-X", "check.crcs=true", "-f", r"%o %s\n"], capture_output=True, text=True, timeout=TIMEOUT)
        equal(done.stdout.splitlines(), [f"{offset} {value}" for offset, value in enumerate(self.written)], "what a consumer reads")

    def segments(self, folder):
        return sorted((self.victim.data / folder).glob("*.log"))

    def what_is_open(self):
        """Returns what keeps the victim from being an equal replica in sync, unless it has ended."""
        for node in self.sound:
            check(node.running(), f"{node} has ended:\n{node.said()}")
        if not self.victim.running():
            return None
        try:
            return self.cluster.what_is_missing() or difference([n.data / PARTITION for n in self.cluster.brokers], len(self.written))
        except OSError as error:  # it does not listen yet, or is replacing files
            return str(error)

    def lead(self):
        """Asks for the victim, which is the preferred leader, and returns whether it leads."""
        subprocess.run([self.victim.program, "cluster", "elect", "--topic", TOPIC, "--partition", "0", "-b", self.sound[0].bootstrap],
                       capture_output=True, timeout=TIMEOUT)
        return self.cluster.look(self.sound[0]).topics[TOPIC][0].leader == VICTIM


def last_batch(segment):
    """Returns the position of a segment's last batch."""
    data, at = segment.read_bytes(), 0
    while (end := at + 12 + struct.unpack_from(">i", data, at + 8)[0]) < len(data):
        at = end
    return at


def flip(file, at):
    with open(file, "r+b") as f:
        f.seek(at)
        byte = f.read(1)[0]
        f.seek(at)
        f.write(bytes([byte ^ 1]))


def epoch_in_metadata_log(scene):
    segment = scene.segments(METADATA)[-1]
    flip(segment, last_batch(segment) + LEADER_EPOCH + 1)


def epoch_in_partition(scene):
    segment = scene.segments(PARTITION)[-1]
    flip(segment, last_batch(segment) + LEADER_EPOCH + 2)


def base_offset(scene):
    segment = scene.segments(PARTITION)[-1]
    flip(segment, last_batch(segment) + BASE_OFFSET + 6)


def short_segment(scene):
    segment = scene.segments(PARTITION)[-1]
    with open(segment, "r+b") as f:
        f.truncate(last_batch(segment))


def missing_segment(scene):
    for file in (scene.victim.data / PARTITION).glob(scene.segments(PARTITION)[1].stem + ".*"):
        file.unlink()


def missing_partition(scene):
    shutil.rmtree(scene.victim.data / PARTITION)


def older_volume(scene):
    scene.victim.wipe()
    shutil.copytree(scene.older, scene.victim.data)


@pytest.mark.parametrize("damage, when", [
    (epoch_in_metadata_log, "stopped"), (missing_segment, "stopped"), (epoch_in_partition, "killed"), (base_offset, "killed"),
    (short_segment, "last_to_stop"), (missing_partition, "killed"), (older_volume, "last_to_stop"), (base_offset, "running")])
def test_one_damaged_node(world, damage, when):
    scene = Scene(world)
    scene.begin()
    cluster, victim = scene.cluster, scene.victim
    if when == "last_to_stop":
        for node in scene.sound:
            node.stop()
    if when != "running":
        victim.kill() if when == "killed" else victim.stop()
    if when == "stopped":
        cluster.create_topic("meanwhile", [[1, 2]])
        scene.write(5)

    damage(scene)
    if when == "running":
        time.sleep(UNVERIFIED_SECONDS)
        scene.check_records(may_fail_over=True)  # a reader finds it
    else:
        victim.launch()
    cluster.run(scene.sound)
    scene.write(5)
    settle(scene.what_is_open)
    if victim.running():
        eventually(scene.lead, "the repaired node leads")
    else:
        equal(victim.end(signal.SIGKILL, TIMEOUT), 1, f"the exit code of a node that stays out, which said:\n{victim.said()}")

    scene.write(5)
    scene.check_records()
    settle(scene.what_is_open)
    check(when != "stopped" or "meanwhile" in cluster.look(scene.sound[0]).topics, "the topic that was created meanwhile is there")
    epochs = {batch.leader_epoch for node in scene.sound for log in (PARTITION, METADATA) for batch in batches(node.data / log)}
    check(max(epochs) < 256, f"a flipped epoch has reached the sound nodes: {sorted(epochs)}")


@pytest.mark.parametrize("damage", ["base offset", "shortened"])
def test_damage_between_the_appends_of_a_busy_leader(world, damage):
    """Its own appends hide in the file's size and modification time that another process has written to it."""
    scene = Scene(world)
    scene.cluster.make_whole()
    scene.cluster.create_topic(TOPIC, [[VICTIM, 1, 2]])
    producer = Producer({"bootstrap.servers": scene.sound[0].bootstrap, "enable.idempotence": True, "linger.ms": 0})
    done = threading.Event()

    def write():
        while not done.wait(0.001):
            scene.written.append(f"{len(scene.written):04}")
            producer.produce(TOPIC, scene.written[-1], partition=0)

    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    try:
        eventually(lambda: any(file.stat().st_size > 10_000 for file in scene.segments(PARTITION)), "the leader appends")
        segment = scene.segments(PARTITION)[0]
        at = last_batch(segment)
        eventually(lambda: segment.stat().st_size > at + 50_000, "the followers have this batch")
        flip(segment, at + BASE_OFFSET + 6) if damage == "base offset" else os.truncate(segment, at)
        before = len(scene.written)
        eventually(lambda: len(scene.written) > before + 500, "the producer goes on")
    finally:
        done.set()
        writer.join()
    equal(producer.flush(TIMEOUT), 0, "records without a response")
    scene.check_records(may_fail_over=True)
    settle(scene.what_is_open)
    scene.check_records()  # and no more than those
