"""A disk fails while a partition moves to or from it, or while the node cannot report the failure to the controller."""
import json
import subprocess

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType

from tests.faults.disk.node_on_volumes import NodeOnVolumes
from tests.faults.disk.test_broken import inject_failure
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import moldau_binary

TOPIC = "moving"
RECORDS = 400


class MovingNode(NodeOnVolumes):
    """A node with its metadata on the first volume, and the partition moving-0 with RECORDS flushed records of 4 kB."""

    def __init__(self, world, name, volumes, **properties):
        super().__init__(world, name, volumes, size_mb=64, properties={key.replace("_", "."): str(value) for key, value in properties.items()})

    def directory(self, number):
        return self.volumes[number].path / "data"

    def moldau(self, *args):
        return subprocess.run([str(moldau_binary()), *map(str, args), "--bootstrap-server", self.node.bootstrap, "--json"], capture_output=True,
                              text=True, timeout=TIMEOUT)

    def directories(self):
        """Returns directory number -> (is offline, the topic's current replicas, its future replicas), from
        DescribeLogDirs.
        """
        result = self.moldau("directory", "list")
        equal(result.returncode, 0, f"directory list: {result}")
        found = {}
        for entry in json.loads(result.stdout):
            number = next(n for n in range(len(self.volumes)) if str(self.directory(n)) == entry["directory"])
            partitions = [p for p in entry["partitions"] if p["topic"] == TOPIC]
            found[number] = (entry["offline"], sorted(p["partition"] for p in partitions if not p["moving_here"]),
                             sorted(p["partition"] for p in partitions if p["moving_here"]))
        return found

    def move(self, number):
        return self.moldau("directory", "move", TOPIC, "0", self.directory(number))

    def move_and_wait(self, number):
        equal(self.move(number).returncode, 0, f"requesting the move to {number}")
        eventually(lambda: self.directories()[number][1:] == ([0], []), f"the partition is in directory {number}")

    def set_rate(self, bytes_per_second):
        admin = AdminClient({"bootstrap.servers": self.node.bootstrap, "log_level": 0})
        resource = ConfigResource(ResourceType.BROKER, "1", incremental_configs=[
            ConfigEntry("replica.alter.log.dirs.io.max.bytes.per.second", str(bytes_per_second), incremental_operation=AlterConfigOpType.SET)])
        admin.incremental_alter_configs([resource])[resource].result(TIMEOUT)

    def prepare(self, source):
        self.create(TOPIC, 1, flush_messages=1)
        if self.directories()[source][1] != [0]:
            self.move_and_wait(source)
        self.values = []
        for n in range(RECORDS // 100):
            self.write(100)

    def write(self, count):
        failed = []
        producer = Producer({"bootstrap.servers": self.node.bootstrap, "acks": "all", "enable.idempotence": True, "linger.ms": 5, "log_level": 0,
                             "batch.num.messages": 5})  # a move is throttled batch by batch
        for _ in range(count):
            value = b"%06d " % len(self.values) + b"x" * 4000
            producer.produce(TOPIC, value, partition=0, on_delivery=lambda e, m: e and failed.append(e))
            self.values.append(value)
        equal((producer.flush(TIMEOUT), failed), (0, []), "unacknowledged and rejected records")

    def begin_slow_move(self, target):
        self.set_rate(10_000)
        equal(self.move(target).returncode, 0, "requesting the move")
        eventually(lambda: self.directories()[target][2] == [0], "the move is in progress")

    def check_values(self, what):
        equal(len(self.read_values(TOPIC, 0)), len(self.values), f"number of records {what}")
        equal(self.read_values(TOPIC, 0), self.values, f"records {what}")

    def check_final_state(self, expected_directory):
        """The partition must accept records, be in directory `expected_directory` only, and be unchanged after a restart."""
        self.write(20)
        self.check_values("at the end")
        equal({n: found for n, (_, found, _) in self.directories().items() if found}, {expected_directory: [0]}, "the partition's directory")
        self.node.stop()
        equal([f.name for v in self.volumes for f in (v.path / "data").glob(f"{TOPIC}-*")
               if not f.name.endswith("-delete") and f.name != f"{TOPIC}-0"], [], "leftover future or stray logs")
        self.node.start()
        self.check_values("after a restart")


def test_target_disk_fails_during_move(world):
    """If the target disk fails, the partition stays where it is, and can move after a repair."""
    with MovingNode(world, "target", 2) as node:
        node.prepare(0)
        node.begin_slow_move(1)
        inject_failure(node, 1)
        eventually(lambda: node.directories()[1][0], "DescribeLogDirs reports the directory as offline")
        node.write(50)
        node.check_values("after the target failed")
        equal(node.directories(), {0: (False, [0], []), 1: (True, [], [])}, "DescribeLogDirs result")
        eventually(lambda: "because a log directory has failed" in node.node.output(200), "the node logs the aborted move")
        check(node.move(1).returncode != 0, "a move to an offline directory was accepted")

        node.node.kill()
        node.node.start()
        node.check_values("after a restart with the failed disk")
        equal(node.directories()[0][1], [0], "directory after a restart with the failed disk")
        node.write(50)
        node.node.kill()
        node.volumes[1].repair()
        node.node.start()
        node.check_values("after a restart with the repaired disk")
        node.set_rate(100_000_000)
        node.move_and_wait(1)
        node.check_final_state(1)


def test_source_disk_fails_during_move(world):
    """If the source disk fails, the partition is offline until the disk is repaired. The incomplete future log is
    not promoted.
    """
    with MovingNode(world, "source", 3) as node:
        node.prepare(1)
        node.begin_slow_move(2)
        inject_failure(node, 1)
        check(node.is_rejected(TOPIC, 0), "a record was acknowledged although the disk has failed")
        eventually(lambda: node.directories()[1][0], "DescribeLogDirs reports the directory as offline")
        eventually(lambda: node.leaders(TOPIC)[0] == -1, "the partition has no leader")
        eventually(lambda: node.directories() == {0: (False, [], []), 1: (True, [], []), 2: (False, [], [])}, "the future log is not listed")

        node.node.kill()
        node.node.start()
        equal(node.leaders(TOPIC)[0], -1, "the leader after a restart with the failed disk")
        check(node.is_rejected(TOPIC, 0), "a record was accepted while the log was offline")
        check(not any((node.directory(n) / f"{TOPIC}-0").exists() for n in (0, 2)), "a log was created, or the future log promoted, while the directory was offline")

        node.node.kill()
        node.volumes[1].repair()
        node.node.start()
        node.check_values("after a restart with the repaired disk")
        node.set_rate(100_000_000)
        node.move_and_wait(2)
        node.check_final_state(2)


def fail_disk_while_metadata_disk_is_full(node):
    """Fails the partition's disk while the metadata log's disk is full."""
    node.prepare(1)
    node.volumes[0].fill()
    node.volumes[0].take_node_ballast()
    with pytest.raises(KafkaException):
        for number in range(4000):
            node.set_rate(1_000_000 + number)
    inject_failure(node, 1)
    check(node.is_rejected(TOPIC, 0), "a record was acknowledged although the disk has failed")


def test_drain_needs_room(world):
    """`moldau directory drain` changes nothing if the replicas do not fit, and otherwise chooses the disk with room."""
    with MovingNode(world, "drained", 3) as node:
        node.prepare(1)
        for number in (0, 2):
            node.volumes[number].fill(leave_bytes=3 << 20)
        result = node.moldau("directory", "drain", node.directory(1))
        check(result.returncode == 1 and "no room for moving-0" in result.stdout + result.stderr, f"the refusal: {result}")
        equal(node.node.metric("moldau_log_directory_cordoned", directory=node.directory(1)), 0, "the cordon")
        node.volumes[2].free_up_space()
        equal(node.moldau("directory", "drain", node.directory(1)).returncode, 0, "the exit code with room")
        equal([node.directories()[number][1] for number in range(3)], [[], [], [0]], "the partitions of each directory")
        node.check_values("after the drain")


def check_repaired(node):
    node.node.kill()
    node.volumes[0].free_up_space()
    node.volumes[1].repair()
    node.node.start()
    node.check_values("after the repair")


def test_directory_failure_is_reported_once_controller_recovers(world):
    """The node reports a failed directory as soon as the controller can persist the change."""
    with MovingNode(world, "late", 2, log_dir_failure_timeout_ms=3_600_000) as node:
        fail_disk_while_metadata_disk_is_full(node)
        node.volumes[0].free_up_space()
        eventually(lambda: node.leaders(TOPIC)[0] == -1, "the controller records the failure once space is freed")
        check_repaired(node)


def test_node_shuts_down_if_directory_failure_cannot_be_reported(world):
    """If the node cannot report a failed directory within log.dir.failure.timeout.ms, it shuts down (KIP-858)."""
    with MovingNode(world, "never", 2, log_dir_failure_timeout_ms=4000) as node:
        fail_disk_while_metadata_disk_is_full(node)
        equal(node.node.process.wait(TIMEOUT), 1, "the exit code")
        check("could not report a failed log directory to the controller" in node.node.output(200), f"node output:\n{node.node.output(20)}")
        check_repaired(node)
