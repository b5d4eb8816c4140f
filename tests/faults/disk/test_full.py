"""A disk that fills up under load."""

from confluent_kafka import OFFSET_END, TopicPartition
from confluent_kafka.admin import AdminClient

from tests.faults.disk.node_on_volumes import NodeOnVolumes
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.ledger import Ledger
from tests.harness.load import Load
from tests.harness.reading import compare, offset_violations

TOPIC, GROUP, PARTITIONS = "load", "load-group", 3


class NodeUnderLoad(NodeOnVolumes):
    """A node under the crash test's load: idempotent producers that retry forever, and a group that commits offsets."""

    def __enter__(self):
        super().__enter__()
        try:
            self.create(TOPIC, PARTITIONS)
            self.create("probe", 1)
            self.ledger, self.positions = Ledger(), dict.fromkeys(range(PARTITIONS), 0)
            self.load = Load(self.node.bootstrap, TOPIC, GROUP, PARTITIONS, self.ledger, seed=1)
            self.load.start()
            self.wait_for_records()
        except BaseException:
            super().__exit__()
            raise
        return self

    def wait_for_records(self):
        eventually(lambda: sum(map(len, self.ledger.acknowledged_so_far().values())) > 500, "records are acknowledged")

    def __exit__(self, *unused):
        self.load.stopping.set()
        super().__exit__()

    def acknowledged(self):
        return sum(map(len, self.ledger.acknowledged_so_far().values()))

    def check_records(self):
        violations = compare(self.node, TOPIC, self.ledger, PARTITIONS, self.positions) + self.load.violations
        check(not violations, "\n".join(violations[:10]))

    def finish(self):
        """Stops the load. Every record must be present exactly once and in order, both now and after a clean
        restart.
        """
        self.load.stop()
        self.check_records()
        equal(self.ledger.unread(), [], "records that were sent but are missing")
        self.node.stop()
        self.node.start()
        self.positions = dict.fromkeys(range(PARTITIONS), 0)
        violations = compare(self.node, TOPIC, self.ledger, PARTITIONS, self.positions)
        violations += offset_violations(self.node, TOPIC, GROUP, PARTITIONS, dict(self.load.committed), self.load)
        check(not violations, "\n".join(violations[:10]))

    def fill(self, leave_bytes=0):
        """Fills the disk and waits until the node accepts no more records."""
        self.volumes[0].fill(leave_bytes)
        if leave_bytes == 0:
            self.volumes[0].take_node_ballast()
        self.await_rejection()

    def await_rejection(self):
        eventually(lambda: self.produce_once("probe", 0, b"x" * 1000)[1] == "KAFKA_STORAGE_ERROR", "records are rejected on the full disk")

    def free_up_space(self):
        self.volumes[0].free_up_space()
        before = self.acknowledged()
        eventually(lambda: self.acknowledged() > before + 200, "the producers resume once space is freed")


def test_nearly_full_disk_rejects_only_produce(world):
    """On a nearly full disk, produce requests fail, but reads, offset commits and topic creation still work."""
    with NodeUnderLoad(world, "nearly") as node:
        node.fill(leave_bytes=3 << 20)
        node.check_records()
        equal(node.commit("another-group", TOPIC, 7), 7, "a group's offset on the full disk")
        node.create("made-on-a-full-disk", 2)
        check("moldau" in node.node.http("/metrics"), "no metrics")
        node.free_up_space()
        offset, error = node.produce_once("made-on-a-full-disk", 1)
        equal((offset, error), (0, None), "a record for the topic created on the full disk")
        node.finish()


def test_restart_on_full_disk(world):
    """The node restarts on a full disk after both a clean and an unclean shutdown."""
    with NodeUnderLoad(world, "restarted") as node:
        node.fill(leave_bytes=3 << 20)
        node.node.stop()
        node.node.start()
        node.check_records()
        node.node.kill()
        node.node.start()
        node.check_records()
        equal(node.commit("another-group", TOPIC, 7), 7, "a group's offset after the restarts")
        node.await_rejection()
        node.free_up_space()
        node.finish()


def test_recovers_from_completely_full_disk(world):
    """The node loses no data when another process uses up all free space, and recovers once space is freed."""
    with NodeUnderLoad(world, "last-byte") as node:
        for _ in range(3):
            node.fill()
            result = node.commit("another-group", TOPIC, 7)
            check(result in (7, "NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE"), f"a commit got {result}")
            try:
                node.create("made-on-a-full-disk", 1)
            except Exception:
                pass  # topic creation may or may not succeed on a full disk
            node.check_records()
            node.free_up_space()
        equal(node.commit("another-group", TOPIC, 8), 8, "a group's offset after space is freed")
        node.create("made-later", 1)
        equal(node.produce_once("made-later", 0), (0, None), "a record for a new topic after space is freed")
        node.finish()


def test_crash_on_completely_full_disk(world):
    """A node killed with no free disk space loses no data."""
    with NodeUnderLoad(world, "killed") as node:
        node.fill()
        node.node.kill()
        node.volumes[0].free_up_space()
        node.node.start()
        node.finish()


def test_starts_after_other_files_have_taken_the_last_byte(world):
    """The node's ballast lets it start, serve its records, and change the metadata, as freeing space requires."""
    with NodeUnderLoad(world, "ballast") as node:
        node.node.kill()
        node.volumes[0].fill()
        node.node.start()
        node.check_records()
        node.create("made-on-a-full-disk", 1)
        node.await_rejection()
        node.free_up_space()
        node.finish()


def test_deleting_all_records_frees_the_active_segment(world):
    properties = {"log.segment.bytes": str(1 << 30), "log.retention.check.interval.ms": "500", "log.segment.delete.delay.ms": "0"}
    with NodeOnVolumes(world, "trimmed", properties=properties) as node:
        node.create(TOPIC, 1)
        node.volumes[0].fill(leave_bytes=4 << 20)
        eventually(lambda: node.produce_once(TOPIC, 0, b"x" * 900_000)[1], "the topic fills the disk")
        node.volumes[0].fill(leave_bytes=500_000)
        admin = AdminClient({"bootstrap.servers": node.node.bootstrap})
        for deletion in admin.delete_records([TopicPartition(TOPIC, 0, OFFSET_END)]).values():
            deletion.result(TIMEOUT)
        eventually(lambda: node.produce_once(TOPIC, 0, b"x" * 900_000)[1] is None, "there is room again")
