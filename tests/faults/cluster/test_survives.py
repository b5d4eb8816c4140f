"""Three equal nodes, each on a host of its own, lose nothing, whatever happens to the nodes and their network."""
import contextlib
import datetime
import itertools
import random
import re
import subprocess
import time

from cluster.commands import ask
from cluster.coordinates import records_of
from cluster.history import longest_silence, of_kind
from cluster.traffic import LIBRDKAFKA, Traffic, read
from disk.volume import Volume
from harness.cluster import replicas_on
from harness.network import Network
from harness.node import moldau_binary
from harness.runner import Skipped, case, check, equal

PARTITIONS = 6
DISK_MB = 300
SETTLED_SECONDS = 0.5  # for a node that has just started to reach the others
NEWEST_METADATA_VERSION = 33
# Clients of every kind. The copier reads as a member of a group and writes in transactions.
JAVA = ({"kind": "producer", "name": "java"}, {"kind": "transactions", "name": "transactions"},
        {"kind": "copier", "name": "copier", "group": "copying-group", "to": "copies"})
# The suite shortens these for other cases. Here the defaults count.
SHORTENED = ("broker.session.timeout.ms", "broker.heartbeat.interval.ms", "transaction.state.log.min.isr")


class Trial:
    """Three equal nodes and the clients that use them. Most methods are faults, which endure() lets happen."""

    def __init__(self, cluster, traffic, volumes):
        self.cluster, self.traffic, self.volumes, self.too_long = cluster, traffic, volumes, []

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
        """Measures how long a partition took no writes, and then mends everything."""
        self.cluster.make_whole()
        time.sleep(SETTLED_SECONDS)
        began = time.monotonic()
        fault(self, node)
        time.sleep(max(0, began + LIMITS[fault] + 1 - time.monotonic()))
        ended = time.monotonic()
        still = longest_silence(self.traffic.events(), PARTITIONS, int(began * 1000), int(ended * 1000)) / 1000
        what = f"node {node.number} {fault.__name__.replace('_', ' ')}"
        print(f"    {time.strftime('%T')} {what}: writes stood still for {still:.1f} s", flush=True)
        if still > LIMITS[fault]:
            self.too_long.append(f"{what}: {still:.1f} s")
        self.cluster.network.mend()
        for volume in self.volumes:
            volume.make_room()


# For how many seconds writes may stand still.
LIMITS = {Trial.killed: 2, Trial.stopped: 2, Trial.frozen: 15, Trial.cut_off: 15, Trial.unreachable: 15, Trial.mute: 15,
          Trial.deaf: 15, Trial.parted: 15, Trial.without_space: 15, Trial.all_killed: 5}


def format_for(release, node):
    """Formats a node's directory with the features of an earlier release of Kafka, but without streams groups, which Moldau
    0.2.0 does not serve."""
    node.command()  # writes its configuration
    subprocess.run([node.program, "storage", "format", "--cluster-id", node.cluster.cluster_id, "--config",
                    node.properties_file, "--release-version", release, "--feature", "streams.version=0"], check=True, stdout=subprocess.DEVNULL)


@contextlib.contextmanager
def trial(world, name, with_disks=False, earlier=None):
    """Yields a Trial. Fails at the end if a record was lost, doubled or out of order, or if writes stood still for too
    long. `with_disks` gives each node a small disk of its own. `earlier` is the program that the nodes begin with."""
    network = Network(world.port, 3)
    cluster = world.new_cluster(name, controller=None, peers=0, guests=3, network=network)
    volumes = []
    try:
        for node in cluster.brokers:
            node.properties = {k: v for k, v in node.properties.items() if k not in SHORTENED}
            node.properties["min.insync.replicas"] = "2"
            if with_disks:
                volumes.append(Volume(node.folder, "disk", DISK_MB))
                (volumes[-1].path / "data").mkdir()
                node.data.symlink_to(volumes[-1].path / "data")
            if earlier:
                node.program = earlier
                format_for("4.2", node)
        cluster.start()
        for topic in ("written", "copies"):
            cluster.create_topic(topic, replicas_on(cluster.brokers, PARTITIONS))
        with Traffic(cluster, "written", JAVA, LIBRDKAFKA) as traffic:
            it = Trial(cluster, traffic, volumes)
            yield it
            log = traffic.finish()
        equal(records_of(read(cluster, "copies")), records_of(log), "the records that were copied exactly once")
        cluster.check_nodes()
        check(not it.too_long, f"writes stood still for too long: {it.too_long}")
    finally:
        cluster.close()
        network.close()
        for volume in volumes:
            volume.close()


def active_controller(cluster):
    return cluster.broker(ask(cluster, "quorum")[1]["leader"])


def seconds_between(node, first, second):
    """Returns the time between the last lines of a node's log that contain these texts."""
    lines = node.log_file.read_text().splitlines()
    since, until = (datetime.datetime.fromisoformat([line for line in lines if text in line][-1][:23]) for text in (first, second))
    return (until - since).total_seconds()


@case("survives: nothing is lost when any node is killed, or all are, and when one after the other restarts")
def processes(world):
    with trial(world, "killed") as it:
        controller = active_controller(it.cluster)
        leader, _ = it.others(controller)
        # Once a node is back, it only follows: nobody gives it its partitions back so soon.
        for node in (leader, leader, controller):
            it.endure(Trial.killed, node)
        took = seconds_between(active_controller(it.cluster), "leads the metadata quorum", f"fenced broker {controller.number}")
        check(took < 1, f"the next controller fenced the node only at its periodic check, after {took} s")
        it.endure(Trial.all_killed, leader)
        for node in it.cluster.brokers:
            it.endure(Trial.stopped, node)


@case("survives: nothing is lost when the active controller, which leads partitions too, is cut off from the others")
def silence(world):
    with trial(world, "silent") as it:
        it.endure(Trial.cut_off, active_controller(it.cluster))


@case("survives: nothing is lost when an earlier version is upgraded, one node after the other, and then its features")
def upgrade(world):
    if not world.given.earlier:
        raise Skipped("it runs with --earlier PROGRAM")
    with trial(world, "upgraded", earlier=world.given.earlier) as it:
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


@case("survives: nothing is lost through random faults")
def random_faults(world):
    if not world.given.seconds:
        raise Skipped("it runs with --seconds")
    choice = random.Random(world.given.seed)
    print(f"    seed {world.given.seed}")
    with trial(world, "random", with_disks=True) as it:
        until = time.monotonic() + world.given.seconds
        each_once = choice.sample([*LIMITS], len(LIMITS))
        for fault in itertools.chain(each_once, iter(lambda: choice.choice([*LIMITS]), None)):
            if time.monotonic() > until:
                break
            it.endure(fault, choice.choice(it.cluster.brokers))
