"""Three combined-mode nodes on separate hosts lose no data in crashes, restarts and upgrades. `./dev soak` has
many more kinds of fault.
"""
import contextlib
import re
import subprocess
import time

import pytest

from tests.faults.cluster.test_commands import cluster_command
from tests.harness.checks import check, equal
from tests.harness.cluster import replicas_on
from tests.harness.history import of_kind
from tests.harness.network import Network
from tests.harness.node import moldau_binary
from tests.harness.traffic import LIBRDKAFKA, Traffic, read, records_of

PARTITIONS = 6
NEWEST_METADATA_VERSION = 33
# Clients of every kind. The copier is a transactional consume-transform-produce loop.
JAVA = ({"kind": "producer", "name": "java"}, {"kind": "transactions", "name": "transactions"},
        {"kind": "copier", "name": "copier", "group": "copying-group", "to": "copies"})
# The harness lowers these configs for other tests. The tests in this file use the default values.
LOWERED_CONFIGS = ("broker.session.timeout.ms", "broker.heartbeat.interval.ms", "transaction.state.log.min.isr")


class Nemesis:
    """Injects faults into three combined-mode nodes under client load. Most methods are faults to pass to inject()."""

    def __init__(self, cluster, traffic):
        self.cluster, self.traffic = cluster, traffic

    def others(self, node):
        return [b for b in self.cluster.brokers if b is not node]

    def killed(self, node):
        node.kill()

    def stopped(self, node):
        node.stop()

    def all_killed(self, _):
        for node in self.cluster.brokers:
            node.kill()
        self.cluster.start()

    def inject(self, fault, node):
        """Injects a fault, and waits until every partition accepts writes despite it."""
        self.cluster.ensure_healthy()
        print(f"{time.strftime('%T')} node {node.number} {fault.__name__.replace('_', ' ')}")
        fault(self, node)
        self.traffic.await_writes()


def format_for(release, node):
    """Formats a node's directory with the features of an earlier Kafka release, except streams groups, which Moldau
    0.2.0 does not support.
    """
    node.command()  # writes server.properties
    subprocess.run([node.program, "storage", "format", "--cluster-id", node.cluster.cluster_id, "--config",
                    node.properties_file, "--release-version", release, "--feature", "streams.version=0"], check=True, stdout=subprocess.DEVNULL)


@contextlib.contextmanager
def fault_test(world, earlier=None):
    """Yields a Nemesis. Fails on exit if a record was lost, duplicated or reordered.

    `earlier` is the binary that the nodes initially run.
    """
    network = world.enter_context(contextlib.closing(Network(world.port, 3)))
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3, network=network)
    for node in cluster.brokers:
        node.properties = {k: v for k, v in node.properties.items() if k not in LOWERED_CONFIGS}
        node.properties["min.insync.replicas"] = "2"
        if earlier:
            node.program = earlier
            format_for("4.2", node)
    cluster.start()
    for topic in ("written", "copies"):
        cluster.create_topic(topic, replicas_on(cluster.brokers, PARTITIONS))
    with Traffic(cluster, "written", JAVA, LIBRDKAFKA) as traffic:
        yield Nemesis(cluster, traffic)
        log = traffic.finish()
    equal(records_of(read(cluster, "copies")), records_of(log), "the records that were copied exactly once")


def active_controller(cluster):
    return cluster.broker(cluster_command(cluster, "quorum")[1]["leader"])


def test_crashes_and_rolling_restart(world):
    """No data is lost when any one node or all nodes are killed, or during a rolling restart."""
    with fault_test(world) as nemesis:
        controller = active_controller(nemesis.cluster)
        leader, _ = nemesis.others(controller)
        # The second kill hits a follower: a restarted node does not regain leadership this soon.
        for node in (leader, leader, controller):
            nemesis.inject(Nemesis.killed, node)
        nemesis.inject(Nemesis.all_killed, leader)
        for node in nemesis.cluster.brokers:
            nemesis.inject(Nemesis.stopped, node)


@pytest.mark.earlier("requires --earlier PROGRAM")
def test_upgrade(world):
    """No data is lost in a rolling upgrade from an earlier version, a rollback, another upgrade, and a feature upgrade."""
    with fault_test(world, earlier=world.options.earlier) as nemesis:
        for program in (moldau_binary(), world.options.earlier, moldau_binary()):
            for node in nemesis.cluster.brokers:
                nemesis.inject(Nemesis.stopped, node)
                node.program = program
        nemesis.cluster.ensure_healthy()
        before = metadata_version(nemesis.cluster)
        nemesis.cluster.tool("kafka-features", "upgrade", "--feature", f"metadata.version={NEWEST_METADATA_VERSION}").ok()
        print(f"    metadata.version changed from {before} to {metadata_version(nemesis.cluster)}")
        check(not of_kind(nemesis.traffic.events(), "retries"), "a client saw an error that it does not retry automatically")


def metadata_version(cluster):
    output = cluster.tool("kafka-features", "describe").ok()
    return re.search(r"metadata.version.*FinalizedVersionLevel: (\S+)", output).group(1)
