"""Whatever happens to the files of one node out of three, no acknowledged data is lost and the other nodes keep
serving.

Runs a sample of the simulator's exhaustive sweep (docs/internals/simulation.md) on real processes.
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
BASE_OFFSET, LEADER_EPOCH = 0, 12  # byte positions in a batch header
VICTIM = 3
# Until a batch is this old, readers may get it from memory or without verification (docs/internals/scrubbing.md).
UNVERIFIED_SECONDS = 0.3
PROPERTIES = {"broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "500", "replica.lag.time.max.ms": "3000",
              "replica.high.watermark.checkpoint.interval.ms": "200"}


class Scenario:
    """Three combined-mode nodes, and a partition led by the victim (the node whose files will be corrupted)."""

    def __init__(self, world):
        self.cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
        self.victim = self.cluster.broker(VICTIM)
        self.healthy = [node for node in self.cluster.brokers if node is not self.victim]
        self.backup = world.directory / "older"
        self.written = []
        for node in self.cluster.brokers:
            node.properties.update(PROPERTIES)

    def set_up(self):
        self.cluster.ensure_healthy()
        self.cluster.create_topic(TOPIC, [[VICTIM, 1, 2]], {"internal.segment.bytes": "2000"})
        self.write(30)
        self.victim.freeze()
        shutil.copytree(self.victim.data, self.backup)
        self.victim.thaw()
        self.write(30)

    def write(self, count):
        """Writes batches of five records."""
        values = [f"{n:04}-" + "x" * 100 for n in range(len(self.written), len(self.written) + count)]
        subprocess.run(["kcat", "-P", "-b", self.healthy[0].bootstrap, "-t", TOPIC, "-p", "0", "-X", "enable.idempotence=true",
                        "-X", "batch.num.messages=5"], input="\n".join(values), text=True, check=True, timeout=TIMEOUT)
        self.written += values

    def check_records(self, may_fail_over=False):
        """Checks that a consumer reads every written record at the right offset."""
        # A new leader's high watermark lags until its followers have fetched, and kcat would mistake it for the log
        # end.
        until = f"-c{len(self.written)}" if may_fail_over else "-e"
        done = subprocess.run(["kcat", "-C", "-b", self.healthy[0].bootstrap, "-t", TOPIC, "-p", "0", "-o", "beginning", until, "-q",
                               "-X", "check.crcs=true", "-f", r"%o %s\n"], capture_output=True, text=True, timeout=TIMEOUT)
        equal(done.stdout.splitlines(), [f"{offset} {value}" for offset, value in enumerate(self.written)], "consumed records")

    def segments(self, directory):
        return sorted((self.victim.data / directory).glob("*.log"))

    def remaining_problems(self):
        """Describes why the victim is not yet an identical in-sync replica. Returns None if the victim has recovered
        or has exited.
        """
        for node in self.healthy:
            check(node.running(), f"{node} exited:\n{node.output()}")
        if not self.victim.running():
            return None
        try:
            return self.cluster.health_problems() or difference([n.data / PARTITION for n in self.cluster.brokers], len(self.written))
        except OSError as error:  # the victim is not listening yet, or is replacing files
            return str(error)

    def elect_victim(self):
        """Triggers a preferred leader election and returns whether the victim is the leader."""
        subprocess.run([self.victim.program, "cluster", "elect", "--topic", TOPIC, "--partition", "0", "-b", self.healthy[0].bootstrap],
                       capture_output=True, timeout=TIMEOUT)
        return self.cluster.metadata(self.healthy[0]).topics[TOPIC][0].leader == VICTIM


def last_batch_position(segment):
    """Returns the position of a segment's last batch."""
    data, position = segment.read_bytes(), 0
    while (end := position + 12 + struct.unpack_from(">i", data, position + 8)[0]) < len(data):
        position = end
    return position


def flip_bit(file, position):
    with open(file, "r+b") as f:
        f.seek(position)
        byte = f.read(1)[0]
        f.seek(position)
        f.write(bytes([byte ^ 1]))


def corrupt_metadata_epoch(scenario):
    segment = scenario.segments(METADATA)[-1]
    flip_bit(segment, last_batch_position(segment) + LEADER_EPOCH + 1)


def corrupt_partition_epoch(scenario):
    segment = scenario.segments(PARTITION)[-1]
    flip_bit(segment, last_batch_position(segment) + LEADER_EPOCH + 2)


def corrupt_base_offset(scenario):
    segment = scenario.segments(PARTITION)[-1]
    flip_bit(segment, last_batch_position(segment) + BASE_OFFSET + 6)


def truncated_segment(scenario):
    segment = scenario.segments(PARTITION)[-1]
    with open(segment, "r+b") as f:
        f.truncate(last_batch_position(segment))


def missing_segment(scenario):
    for file in (scenario.victim.data / PARTITION).glob(scenario.segments(PARTITION)[1].stem + ".*"):
        file.unlink()


def missing_partition(scenario):
    shutil.rmtree(scenario.victim.data / PARTITION)


def restored_old_backup(scenario):
    scenario.victim.wipe()
    shutil.copytree(scenario.backup, scenario.victim.data)


@pytest.mark.parametrize("corruption, when", [
    (corrupt_metadata_epoch, "stopped"), (missing_segment, "stopped"), (corrupt_partition_epoch, "killed"), (corrupt_base_offset, "killed"),
    (truncated_segment, "last_to_stop"), (missing_partition, "killed"), (restored_old_backup, "last_to_stop"), (corrupt_base_offset, "running")])
def test_one_corrupt_node(world, corruption, when):
    scenario = Scenario(world)
    scenario.set_up()
    cluster, victim = scenario.cluster, scenario.victim
    if when == "last_to_stop":
        for node in scenario.healthy:
            node.stop()
    if when != "running":
        victim.kill() if when == "killed" else victim.stop()
    if when == "stopped":
        cluster.create_topic("meanwhile", [[1, 2]])
        scenario.write(5)

    corruption(scenario)
    if when == "running":
        time.sleep(UNVERIFIED_SECONDS)
        scenario.check_records(may_fail_over=True)  # the read detects the corruption
    else:
        victim.launch()
    cluster.run(scenario.healthy)
    scenario.write(5)
    settle(scenario.remaining_problems)
    if victim.running():
        eventually(scenario.elect_victim, "the repaired node is the leader")
    else:
        equal(victim.end(signal.SIGKILL, TIMEOUT), 1, f"exit code of a node that cannot rejoin; its output:\n{victim.output()}")

    scenario.write(5)
    scenario.check_records()
    settle(scenario.remaining_problems)
    check(when != "stopped" or "meanwhile" in cluster.metadata(scenario.healthy[0]).topics, "the topic created during the outage is missing")
    epochs = {batch.leader_epoch for node in scenario.healthy for log in (PARTITION, METADATA) for batch in batches(node.data / log)}
    check(max(epochs) < 256, f"a corrupt epoch has spread to the healthy nodes: {sorted(epochs)}")


@pytest.mark.parametrize("corruption", ["base offset", "shortened"])
def test_corruption_between_appends_on_busy_leader(world, corruption):
    """The leader's own appends keep changing the file's size and mtime, which masks writes by another process."""
    scenario = Scenario(world)
    scenario.cluster.ensure_healthy()
    scenario.cluster.create_topic(TOPIC, [[VICTIM, 1, 2]])
    producer = Producer({"bootstrap.servers": scenario.healthy[0].bootstrap, "enable.idempotence": True, "linger.ms": 0})
    done = threading.Event()

    def write():
        while not done.wait(0.001):
            scenario.written.append(f"{len(scenario.written):04}")
            producer.produce(TOPIC, scenario.written[-1], partition=0)

    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    try:
        eventually(lambda: any(file.stat().st_size > 10_000 for file in scenario.segments(PARTITION)), "the leader appends")
        segment = scenario.segments(PARTITION)[0]
        position = last_batch_position(segment)
        eventually(lambda: segment.stat().st_size > position + 50_000, "the followers have this batch")
        flip_bit(segment, position + BASE_OFFSET + 6) if corruption == "base offset" else os.truncate(segment, position)
        before = len(scenario.written)
        eventually(lambda: len(scenario.written) > before + 500, "the producer continues")
    finally:
        done.set()
        writer.join()
    equal(producer.flush(TIMEOUT), 0, "unacknowledged records")
    scenario.check_records(may_fail_over=True)
    settle(scenario.remaining_problems)
    scenario.check_records()  # also checks that there are no extra records
