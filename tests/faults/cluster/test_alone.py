"""Nodes of the guests' kind without others: Moldau needs no JVM."""
import subprocess
import time

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.cluster import replicas_on
from tests.harness.leader_moves import move_leaders
from tests.harness.requests import error_of_commit, init_producer, transaction_coordinator
from tests.harness.traffic import LIBRDKAFKA, Traffic, read, records_of

PARTITIONS = 4
NOT_COORDINATOR, INVALID_TXN_STATE = 16, 48


def test_equal_nodes(world):
    """Three equal nodes, each broker and controller, keep every acknowledged record."""
    cluster = world.new_cluster(controller=None, peers=0, guests=3)
    cluster.start()
    cluster.create_topic("moving", replicas_on(cluster.brokers, PARTITIONS), {"min.insync.replicas": "2"})
    cluster.create_topic("copies", replicas_on(cluster.brokers, PARTITIONS), {"min.insync.replicas": "2"})
    java = ({"kind": "producer", "name": "java"}, {"kind": "transactions", "name": "transactions"},
            {"kind": "copier", "name": "copier", "group": "copying-group", "to": "copies"})
    with Traffic(cluster, "moving", java, LIBRDKAFKA) as traffic:
        reader = subprocess.Popen([cluster.guest.program, "consume", "moving", "--from-beginning", "-b", cluster.bootstrap], stdout=subprocess.DEVNULL,
                                  stderr=subprocess.PIPE, text=True)
        move_leaders(cluster, "moving", world.options.scale)
        log = traffic.finish()
    ended = reader.poll()
    reader.kill()
    equal(ended, None, f"the command that reads has ended: {reader.communicate()[1]}")
    equal(records_of(read(cluster, "copies")), records_of(log), "the records that were copied exactly once")


@pytest.mark.moldau_only("findings/kafka-replaced-coordinator-ends-producer.sh")
def test_doubtful_coordinator(world):
    """A coordinator that may have been replaced gives a transactional producer no fatal error."""
    cluster = world.new_cluster(controller=None, peers=0, guests=3)
    for node in cluster.brokers:
        node.properties["broker.session.timeout.ms"] = "3000"
    cluster.start()
    eventually(lambda: transaction_coordinator(cluster.guest.port, "paying") > 0, "the transactional id has a coordinator")
    coordinator = cluster.broker(transaction_coordinator(cluster.guest.port, "paying"))
    producer = eventually(lambda: init_producer(coordinator.port, "paying"), "the producer has an id")
    # To a coordinator, a transaction that began at its successor looks like none.
    eventually(lambda: error_of_commit(coordinator.port, "paying", producer) == INVALID_TXN_STATE, "a coordinator that is sure refuses")
    for node in cluster.brokers:
        if node is not coordinator:
            node.freeze()
    # What the others had sent already may confirm it once more.
    eventually(lambda: error_of_commit(coordinator.port, "paying", producer) == NOT_COORDINATOR, "one that hears no other node doubts")


def test_throttled_move(world):
    """kafka-reassign-partitions --throttle limits how fast a new replica is copied."""
    cluster = world.new_cluster(controller=world.target, peers=0, guests=3)
    size, rate = 8_000_000, 1_000_000
    cluster.start()
    cluster.create_topic("moved", [[1, 2]], {"min.insync.replicas": "2"})

    def produce(size):
        subprocess.run(["kcat", "-P", "-b", cluster.bootstrap, "-t", "moved", "-p", "0", "-X", "acks=all"],
                       input=("x" * 999 + "\n") * (size // 1000), text=True, check=True, timeout=TIMEOUT)

    produce(size)
    plan = cluster.plan([{"topic": "moved", "partition": 0, "replicas": [1, 2, 3]}], version=1)
    began = time.monotonic()
    cluster.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--execute", "--throttle", str(rate)).ok()
    produce(100_000)
    settle(lambda: cluster.look().topics["moved"][0].isr != [1, 2, 3] and "not in sync")
    took = time.monotonic() - began
    check(took > size / rate - 3, f"the copy took only {took:.1f} s")
    said = cluster.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--verify").ok()
    check("is completed" in said and "Clearing topic-level throttles" in said, said)
