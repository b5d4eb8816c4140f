"""The journal of moldau.durable.acks on ext4 that loses power, hangs or fails, and Apache Kafka on such a directory."""
import json
import re
import subprocess

import pytest
from confluent_kafka import Producer

from tests.faults.disk.node_on_volumes import NodeOnVolumes
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import Node, moldau_binary

TOPIC, PARTITIONS = "durable", 3


class Journaled(NodeOnVolumes):
    """A node whose latest acknowledged records are durable only in its journal."""

    def __init__(self, world, name):
        super().__init__(world, name, size_mb=128)
        self.volume, self.data, self.values = self.volumes[0], self.volumes[0].path / "data", []
        self.journal = self.data / "moldau.journal"
        if self.volume.kind != "ext4":
            pytest.skip("needs ext4 on a loop device")

    def __enter__(self):
        super().__enter__()
        self.create(TOPIC, PARTITIONS, moldau_durable_acks="true")
        self.write(1)
        eventually(self.journal.exists, "the journal is allocated")
        self.write(30)
        check(self.node.metric("moldau_durable_commits_total", method="journal") > 0, "no commit used the journal")
        return self

    def write(self, count):
        errors = []
        producer = Producer({"bootstrap.servers": self.node.bootstrap, "acks": "all", "linger.ms": 0})
        for _ in range(count):
            self.values.append(b"%04d" % len(self.values) * 100)
            for partition in range(PARTITIONS):
                producer.produce(TOPIC, self.values[-1], partition=partition, on_delivery=lambda error, _: errors.append(error))
            equal(producer.flush(TIMEOUT), 0, "unacknowledged records")
        equal(set(errors), {None}, "errors of the producer")

    def lose_power(self):
        written = self.segment().stat().st_size
        self.volume.lose_power()
        self.node.kill()
        self.volume.repair()
        (self.data / ".moldau_run").unlink()  # the boot id has not changed
        check(self.segment().stat().st_size < written, "the segment lost nothing")

    def segment(self):
        return self.data / f"{TOPIC}-0" / "00000000000000000000.log"

    def expect_all_records(self):
        for partition in range(PARTITIONS):
            equal(self.read_values(TOPIC, partition), self.values, f"partition {partition}")

    def kafka(self):
        return Node("kafka", self.node.directory, self.node.port, {"log.dirs": str(self.data)})


def log_command(*args):
    return subprocess.run([moldau_binary(), "log", *args], capture_output=True, text=True)


@pytest.mark.moldau_only("the journal")
def test_power_loss(world):
    """The records survive, and so does a committed offset, although only the topic has the setting."""
    with Journaled(world, "power") as node:
        equal(node.commit("billing", TOPIC, 7), 7, "the committed offset")
        node.lose_power()
        node.node.start()
        node.expect_all_records()
        offsets = subprocess.run([moldau_binary(), "group", "describe", "billing", "-b", node.node.bootstrap, "--json"], capture_output=True, text=True)
        check('"committed":7' in offsets.stdout.replace(" ", ""), offsets.stdout + offsets.stderr)
        node.write(3)
        node.node.stop()
        equal([path for path in node.data.rglob("*") if "journal" in path.name or path.suffix == ".cleaned"], [], "files after a clean shutdown")


@pytest.mark.moldau_only("the journal")
def test_lost_journal_is_reported(world):
    def doctor():
        return subprocess.run([moldau_binary(), "doctor", "-b", node.node.bootstrap], capture_output=True, text=True).stdout

    with Journaled(world, "lost") as node:
        node.lose_power()
        node.journal.unlink()
        node.node.start()
        report = node.data / "moldau.lost"
        eventually(report.exists, "the loss report is written")
        equal(sorted(re.findall(rf"{TOPIC}-\d", report.read_text())), [f"{TOPIC}-{n}" for n in range(PARTITIONS)], "the listed partitions")
        equal(node.node.metric("moldau_log_directory_lost_records"), 1, "the metric")
        check(f"rm {report}" in " ".join(doctor().split()), "the doctor does not report the loss")
        report.unlink()
        eventually(lambda: node.node.metric("moldau_log_directory_lost_records") == 0, "the loss is acknowledged")
        check("moldau.lost" not in doctor(), "the doctor still reports the loss")


@pytest.mark.moldau_only("the journal")
def test_replay_prepares_the_directory_for_kafka(world):
    with Journaled(world, "replay") as node:
        check("is in use" in log_command("replay", node.data).stderr, "the journal of a running node was replayed")
        node.lose_power()
        check("moldau log replay" in log_command("salvage", node.segment().parent, "--to", world.directory / "saved").stderr,
              "a log was salvaged without its journal")
        check("moldau log replay" in log_command("verify", node.segment().parent).stderr, "log verify does not mention the journal")
        equal(log_command("replay", node.segment().parent).returncode, 2, "the exit code for a partition directory")
        equal(json.loads(log_command("replay", node.data, "--json").stdout)["logs"], PARTITIONS, "replayed logs")
        equal(log_command("replay", node.data).stdout, f"{node.data} has nothing to replay.\n", "a second replay")
        with node.kafka() as kafka:
            kafka.start()
            node.expect_all_records()


@pytest.mark.moldau_only("the journal")
def test_replay_on_a_full_disk_can_be_repeated(world):
    with Journaled(world, "full") as node:
        node.lose_power()
        node.volume.fill()
        check("Free up space" in log_command("replay", node.data).stderr, "the advice does not fit a full disk")
        node.volume.free_up_space()
        equal(log_command("replay", node.data).returncode, 0, "the exit code of the second replay")
        node.node.start()
        node.expect_all_records()


@pytest.mark.moldau_only("the journal")
def test_nothing_is_replayed_over_what_kafka_wrote(world):
    with Journaled(world, "foreign") as node:
        node.lose_power()
        with node.kafka() as kafka:
            kafka.start()
            eventually(lambda: node.produce_once(TOPIC, 0, b"from Kafka")[1] is None, "Kafka accepts a record")
            expected = [node.read_values(TOPIC, partition) for partition in range(PARTITIONS)]
            kafka.kill()
        check(node.journal.exists() and len(expected[0]) < len(node.values), "the journal has nothing that Kafka lacked")
        node.node.start()
        equal([node.read_values(TOPIC, partition) for partition in range(PARTITIONS)], expected, "the records after Kafka's run")


@pytest.mark.moldau_only("the journal")
def test_hung_and_failed_journal(world):
    with Journaled(world, "hung") as node:
        with node.volume.frozen():
            check(node.is_rejected(TOPIC, 0), "a record was acknowledged by a hung disk")
        eventually(lambda: node.produce_once(TOPIC, 0)[1] is None, "the disk serves again")
        check(node.volume.inject_failure(), "cannot inject the file system failure")
        check(node.is_rejected(TOPIC, 1), "a record was acknowledged by a failed disk")
        node.node.kill()
        node.volume.repair()
        node.node.start()
        equal(node.read_values(TOPIC, 2), node.values, "the acknowledged records")
