"""Three equal nodes, each on a host of its own, lose nothing, whatever happens to the nodes and their network."""
import contextlib
import random
import re
import subprocess
import time

import pytest

from tests.faults.cluster.test_commands import ask
from tests.harness.checks import check, equal
from tests.harness.cluster import replicas_on
from tests.harness.history import of_kind
from tests.harness.network import Network
from tests.harness.node import moldau_binary
from tests.harness.traffic import LIBRDKAFKA, Traffic, read, records_of
from tests.harness.volume import Volume

PARTITIONS = 6
DISK_MB = 300
NEWEST_METADATA_VERSION = 33
# Clients of every kind. The copier reads as a member of a group and writes in transactions.
JAVA = ({"kind": "producer", "name": "java"}, {"kind": "transactions", "name": "transactions"},
        {"kind": "copier", "name": "copier", "group": "copying-group", "to": "copies"})
# The suite shortens these for other cases. Here the defaults count.
SHORTENED = ("broker.session.timeout.ms", "broker.heartbeat.interval.ms", "transaction.state.log.min.isr")


class Trial:
    """Three equal nodes and the clients that use them. Most methods are faults, which endure() lets happen."""

    def __init__(self, cluster, traffic, volumes):
        self.cluster, self.traffic, self.volumes = cluster, traffic, volumes

    def others(self, node):
        return [b for b in self.cluster.brokers if b is not node]

    def cut(self, pairs):
        for source, target in pairs:
            self.cluster.network.cut(source, target)

    def killed(self, node):
        node.kill()

    def stopped(self, node):
        node.stop()

    def frozen(self, node):
        node.freeze()

    def cut_off(self, node):
        """Clients still reach the node; the other nodes do not."""
        self.mute(node)
        self.deaf(node)

    def unreachable(self, node):
        self.cut_off(node)
        self.cut([(0, node.number), (node.number, 0)])

    def mute(self, node):
        self.cut((node.number, other.number) for other in self.others(node))

    def deaf(self, node):
        self.cut((other.number, node.number) for other in self.others(node))

    def parted(self, node):
        """The node and one other do not see each other. The third sees both."""
        pair = node.number, self.others(node)[0].number
        self.cut([pair, pair[::-1]])

    def without_space(self, node):
        self.volumes[node.number - 1].fill()

    def all_killed(self, _):
        for node in self.cluster.brokers:
            node.kill()
        self.cluster.start()

    def endure(self, fault, node):
        """Waits until every partition takes writes despite the fault, and then repairs everything."""
        self.cluster.make_whole()
        print(f"{time.strftime('%T')} node {node.number} {fault.__name__.replace('_', ' ')}")
        fault(self, node)
        self.traffic.await_writes()
        self.cluster.network.mend()
        for volume in self.volumes:
            volume.make_room()


FAULTS = (Trial.killed, Trial.stopped, Trial.frozen, Trial.cut_off, Trial.unreachable, Trial.mute, Trial.deaf, Trial.parted,
          Trial.without_space, Trial.all_killed)


def format_for(release, node):
    """Formats a node's directory with the features of an earlier release of Kafka, but without streams groups, which Moldau
    0.2.0 does not serve."""
    node.command()  # writes its configuration
    subprocess.run([node.program, "storage", "format", "--cluster-id", node.cluster.cluster_id, "--config",
                    node.properties_file, "--release-version", release, "--feature", "streams.version=0"], check=True, stdout=subprocess.DEVNULL)


@contextlib.contextmanager
def trial(world, with_disks=False, earlier=None):
    """Yields a Trial. Fails at the end if a record was lost, doubled or out of order.
    `with_disks` gives each node a small disk of its own. `earlier` is the program that the nodes begin with."""
    network = world.enter_context(contextlib.closing(Network(world.port, 3)))
    cluster = world.new_cluster(controller=None, peers=0, guests=3, network=network)
    volumes = []
    for node in cluster.brokers:
        node.properties = {k: v for k, v in node.properties.items() if k not in SHORTENED}
        node.properties["min.insync.replicas"] = "2"
        if with_disks:
            volumes.append(world.enter_context(contextlib.closing(Volume(node.folder, "disk", DISK_MB))))
            (volumes[-1].path / "data").mkdir()
            node.data.symlink_to(volumes[-1].path / "data")
        if earlier:
            node.program = earlier
            format_for("4.2", node)
    cluster.start()
    for topic in ("written", "copies"):
        cluster.create_topic(topic, replicas_on(cluster.brokers, PARTITIONS))
    with Traffic(cluster, "written", JAVA, LIBRDKAFKA) as traffic:
        yield Trial(cluster, traffic, volumes)
        log = traffic.finish()
    equal(records_of(read(cluster, "copies")), records_of(log), "the records that were copied exactly once")


def active_controller(cluster):
    return cluster.broker(ask(cluster, "quorum")[1]["leader"])


def test_processes(world):
    """Nothing is lost when any node is killed, or all are, and when one after the other restarts."""
    with trial(world) as it:
        controller = active_controller(it.cluster)
        leader, _ = it.others(controller)
        # Once a node is back, it only follows: nobody gives it its partitions back so soon.
        for node in (leader, leader, controller):
            it.endure(Trial.killed, node)
        it.endure(Trial.all_killed, leader)
        for node in it.cluster.brokers:
            it.endure(Trial.stopped, node)


def test_silence(world):
    """Nothing is lost when the active controller, which leads partitions too, is cut off from the others."""
    with trial(world) as it:
        it.endure(Trial.cut_off, active_controller(it.cluster))


@pytest.mark.campaign("it needs --earlier PROGRAM")
def test_upgrade(world):
    """Nothing is lost when an earlier version is upgraded, one node after the other, and then its features."""
    if not world.options.earlier:
        pytest.skip("it needs --earlier PROGRAM")
    with trial(world, earlier=world.options.earlier) as it:
        for node in it.cluster.brokers:
            node.program = moldau_binary()
            it.endure(Trial.stopped, node)
        it.cluster.make_whole()
        before = metadata_version(it.cluster)
        it.cluster.tool("kafka-features", "upgrade", "--feature", f"metadata.version={NEWEST_METADATA_VERSION}").ok()
        print(f"    metadata.version was {before} and is {metadata_version(it.cluster)}")
        check(not of_kind(it.traffic.events(), "retries"), "a client saw an error that it does not retry by itself")


def metadata_version(cluster):
    said = cluster.tool("kafka-features", "describe").ok()
    return re.search(r"metadata.version.*FinalizedVersionLevel: (\S+)", said).group(1)


@pytest.mark.campaign("each kind of fault takes up to half a minute")
def test_random_faults(world):
    """Nothing is lost through random faults."""
    with trial(world, with_disks=True) as it:
        for fault in random.sample(FAULTS * world.options.scale, len(FAULTS) * world.options.scale):
            it.endure(fault, random.choice(it.cluster.brokers))
