"""Samples of the simulator's sweep over the states of a log directory, on real file systems."""
import contextlib
import glob
import itertools
import subprocess

import pytest

from tests.harness import share_groups
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.cluster import replicas_on
from tests.harness.node import moldau_binary

PARTITIONS, RECORDS = 3, 300
LINE = "accept\n"  # tells a share group's worker what to do with the record


class TwoDisks:
    """Three combined nodes. Topic `a` is on their first disks, with the metadata log, and topic `b` on their second."""

    def __init__(self, world):
        self.cluster = cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
        self.disks = {(node.number, name): world.new_volume(name, 100, node.directory) for node in cluster.brokers for name in "ab"}
        if any(disk.kind != "ext4" for disk in self.disks.values()):
            pytest.skip("needs loop devices")
        for node in cluster.brokers:
            node.properties["log.dirs"] = ",".join(self.log_dir(node, name) for name in "ab")
        cluster.start()
        self.written = dict.fromkeys("ab", 0)
        for name in "ab":
            cluster.create_topic(name, replicas_on(cluster.brokers, PARTITIONS), {"min.insync.replicas": "2"})
            for node in cluster.brokers:
                for partition in range(PARTITIONS):
                    self.moldau("directory", "move", name, str(partition), self.log_dir(node, name), "--wait", at=node)
            self.write(name)

    def log_dir(self, node, name):
        return str(self.disks[node.number, name].path / "data")

    def moldau(self, *args, stdin="", at=None):
        command = [moldau_binary(), *args, "-b", (at or self.cluster.broker(3)).bootstrap]
        return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True, check=True, timeout=TIMEOUT).stdout

    def write(self, topic):
        for partition in range(PARTITIONS):
            self.moldau("produce", topic, "--partition", str(partition), stdin=LINE * RECORDS)
            self.written[topic] += RECORDS

    @contextlib.contextmanager
    def writing(self, topic):
        """Starts a write to each partition, which must succeed once the block has ended."""
        command = [moldau_binary(), "produce", topic, "-b", self.cluster.broker(3).bootstrap, "--partition"]
        producers = [subprocess.Popen([*command, str(partition)], stdin=subprocess.PIPE, text=True) for partition in range(PARTITIONS)]
        try:
            for producer in producers:
                producer.stdin.write(LINE)
                producer.stdin.close()
            yield
            equal([producer.wait(TIMEOUT) for producer in producers], [0] * PARTITIONS, "the producers' exit codes")
            self.written[topic] += PARTITIONS
        finally:
            for producer in producers:
                producer.kill()
                producer.wait()

    def states(self, topic):
        return self.cluster.metadata(self.cluster.broker(3)).topics[topic].values()

    def check_recovered(self):
        self.cluster.ensure_healthy()
        for topic, count in self.written.items():
            equal(len(self.moldau("consume", topic, "--from-beginning", "-e").splitlines()), count, f"records in topic {topic}")


@pytest.mark.parametrize("state", ["hung", "full"])
def test_only_the_replicas_on_the_disk_are_affected(world, state):
    """The second disks of two nodes hang or fill up. The topic there stays readable, and the other topic notices nothing."""
    site = TwoDisks(world)
    victims = site.cluster.brokers[:2]
    with contextlib.ExitStack() as after_repair, contextlib.ExitStack() as faults:
        for node in victims:
            disk = site.disks[node.number, "b"]
            if state == "hung":
                faults.enter_context(disk.frozen())
            else:
                disk.fill(500_000)
                faults.callback(disk.free_up_space)
                eventually(lambda node=node: node.metric("moldau_log_directory_state", state="full"), "the node finds its disk full")
        after_repair.enter_context(site.writing("b"))
        if state == "hung":
            eventually(lambda: all(partition.leader == 3 for partition in site.states("b")), "node 3 leads topic b")
        else:
            eventually(lambda: all(len(partition.isr) < 3 for partition in site.states("b")), "a replica of each partition makes way")
        equal(len(site.moldau("consume", "b", "--from-beginning", "-n", "1").splitlines()), 1, "records read from topic b")
        site.write("a")
        equal([len(partition.isr) for partition in site.states("a")], [3] * PARTITIONS, "the sizes of the ISRs of topic a")
        for node in victims:
            check(f"is {state}" in node.health(), f"/health of {node} says {node.health()}")
    site.check_recovered()


def test_share_consumer_leaves_a_broker_whose_disk_has_failed(world):
    """The Java share consumer stays with a broker until that says it is not the leader, whatever the metadata says."""
    site = TwoDisks(world)
    victim, survivor = site.cluster.broker(1), site.cluster.broker(3)
    check(any(partition.leader == victim.number for partition in site.states("b")), "the victim leads nothing")
    share_groups.start_from_earliest(survivor, "workers")
    with share_groups.worker(survivor, "b", "workers") as worker:
        def receive():
            first_deliveries = (line for line in worker.stdout if line == f"1 {LINE}")
            equal(len(list(itertools.islice(first_deliveries, PARTITIONS * RECORDS))), PARTITIONS * RECORDS, "delivered records")

        receive()
        check(site.disks[victim.number, "b"].inject_failure(), "cannot inject the file system failure")
        site.write("b")
        receive()
        worker.kill()


def test_another_program_leaves_no_room_for_the_active_controller(world):
    site = TwoDisks(world)
    other, _, full = sorted(site.cluster.brokers, key=lambda node: node.metric("moldau_active_controller"))
    disk = site.disks[full.number, "a"]
    disk.fill()
    disk.take_node_ballast()
    site.moldau("topic", "create", "new", "-p", "100", at=other)  # more than fits into the log's last block
    eventually(lambda: full.number not in site.cluster.metadata(other).brokers, "its broker is fenced")
    site.moldau("produce", "new", stdin="record\n", at=other)
    site.written["new"] = 1
    check("is full" in full.health(), f"/health says {full.health()}")
    disk.free_up_space()
    site.check_recovered()


def test_a_node_restarts_while_its_disk_hangs(world):
    """The kernel keeps the old process until the disk responds. The new one gets its ports and its other disk."""
    site = TwoDisks(world)
    node = site.cluster.broker(1)
    with site.disks[1, "b"].frozen():
        site.write("b")
        check(" hung " in site.moldau("directory", "list", at=node), "directory list does not show the state")
        old, node.process = node.process, None
        old.terminate()
        eventually(lambda: f"because the disk of {site.log_dir(node, 'b')} is not responding" in node.output(200), "the node gives up")
        node.start()
        eventually(lambda: all(len(partition.isr) == 3 for partition in site.states("a")), "the other disk is in service")
        check("was hung at startup" in node.health(), f"/health says {node.health()}")
        site.write("a")
        site.write("b")
    equal(old.wait(TIMEOUT), 1, "the exit code of the old process")
    eventually(lambda: "is responding again" in node.output(200), "the node notices the repair")
    node.stop()
    site.check_recovered()


def test_topics_come_and_go_while_a_disk_hangs(world):
    site = TwoDisks(world)
    node = site.cluster.broker(1)
    with site.disks[1, "b"].frozen():
        site.moldau("topic", "delete", "b", "-y")
        site.cluster.create_topic("b", replicas_on(site.cluster.brokers, PARTITIONS), {"min.insync.replicas": "3"})
        site.written["b"] = 0
        site.write("b")
        check("is hung" in node.health(), f"/health says {node.health()}")
    site.check_recovered()


def test_the_metadata_disk_is_replaced_alone(world):
    site = TwoDisks(world)
    node = site.cluster.broker(1)
    site.cluster.create_topic("sole", [[1]], {"min.insync.replicas": "1"})
    site.moldau("directory", "move", "sole", "0", site.log_dir(node, "b"), "--wait", at=node)
    site.moldau("produce", "sole", stdin="record\n")
    site.written["sole"] = 1
    node.kill()
    site.disks[1, "a"].replace()
    site.check_recovered()


def test_the_metadata_disk_is_drained_and_removed(world):
    site = TwoDisks(world)
    node = site.cluster.broker(1)
    command = next(line for line in site.moldau("directory", "drain", site.log_dir(node, "a")).splitlines() if "mv " in line)
    node.stop()
    target = str(site.disks[1, "b"].path / "metadata")
    subprocess.run(command.replace("NEW_DIRECTORY", target).split(), check=True)
    site.disks[1, "a"].close()
    node.properties |= {"log.dirs": site.log_dir(node, "b"), "metadata.log.dir": target}
    site.check_recovered()
    eventually(lambda: not glob.glob(f"{target}/*-delete"), "the drained copies are deleted")
