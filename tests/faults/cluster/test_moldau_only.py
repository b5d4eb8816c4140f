"""Clusters that consist only of the implementation under test: Moldau needs no JVM."""
import subprocess
import time

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.cluster import replicas_on
from tests.harness.leader_moves import move_leaders
from tests.harness.requests import end_txn_error, init_producer, transaction_coordinator
from tests.harness.traffic import LIBRDKAFKA, Traffic, read, records_of

PARTITIONS = 4
NOT_COORDINATOR, INVALID_TXN_STATE = 16, 48


@pytest.mark.qualify("takes minutes")
def test_combined_nodes(world):
    """Three combined-mode nodes (broker and controller) keep every acknowledged record."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    cluster.start()
    cluster.create_topic("moving", replicas_on(cluster.brokers, PARTITIONS), {"min.insync.replicas": "2"})
    cluster.create_topic("copies", replicas_on(cluster.brokers, PARTITIONS), {"min.insync.replicas": "2"})
    java = ({"kind": "producer", "name": "java"}, {"kind": "transactions", "name": "transactions"},
            {"kind": "copier", "name": "copier", "group": "copying-group", "to": "copies"})
    with Traffic(cluster, "moving", java, LIBRDKAFKA) as traffic:
        reader = subprocess.Popen([cluster.broker_under_test.program, "consume", "moving", "--from-beginning", "-b", cluster.bootstrap], stdout=subprocess.DEVNULL,
                                  stderr=subprocess.PIPE, text=True)
        move_leaders(cluster, "moving", world.options.scale)
        log = traffic.finish()
    exit_code = reader.poll()
    reader.kill()
    equal(exit_code, None, f"moldau consume exited: {reader.communicate()[1]}")
    equal(records_of(read(cluster, "copies")), records_of(log), "the records that were copied exactly once")


@pytest.mark.moldau_only("findings/kafka-replaced-coordinator-ends-producer.sh")
def test_possibly_deposed_coordinator(world):
    """A coordinator that may have been deposed does not return a fatal error to a transactional producer."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    for node in cluster.brokers:
        node.properties["broker.session.timeout.ms"] = "3000"
    cluster.start()
    eventually(lambda: transaction_coordinator(cluster.broker_under_test.port, "paying") > 0, "the transactional id has a coordinator")
    coordinator = cluster.broker(transaction_coordinator(cluster.broker_under_test.port, "paying"))
    producer = eventually(lambda: init_producer(coordinator.port, "paying"), "the producer has an id")
    # A deposed coordinator cannot distinguish a transaction begun on its successor from no transaction at all.
    eventually(lambda: end_txn_error(coordinator.port, "paying", producer) == INVALID_TXN_STATE, "a confirmed coordinator returns INVALID_TXN_STATE")
    for node in cluster.brokers:
        if node is not coordinator:
            node.freeze()
    # Messages already in flight from the other nodes may confirm the coordinator's leadership once more, so retry.
    eventually(lambda: end_txn_error(coordinator.port, "paying", producer) == NOT_COORDINATOR, "an isolated coordinator returns NOT_COORDINATOR")


def test_throttled_reassignment(world):
    """kafka-reassign-partitions --throttle limits the replication rate of a new replica (KIP-73)."""
    cluster = world.new_cluster(controller=world.target, peers=0, brokers_under_test=3)
    size, rate = 8_000_000, 1_000_000
    cluster.start()
    cluster.create_topic("moved", [[1, 2]], {"min.insync.replicas": "2"})

    def produce(size):
        subprocess.run(["kcat", "-P", "-b", cluster.bootstrap, "-t", "moved", "-p", "0", "-X", "acks=all"],
                       input=("x" * 999 + "\n") * (size // 1000), text=True, check=True, timeout=TIMEOUT)

    produce(size)
    plan = cluster.plan([{"topic": "moved", "partition": 0, "replicas": [1, 2, 3]}], version=1)
    start = time.monotonic()
    cluster.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--execute", "--throttle", str(rate)).ok()
    produce(100_000)
    settle(lambda: cluster.metadata().topics["moved"][0].isr != [1, 2, 3] and "not in sync")
    elapsed = time.monotonic() - start
    check(elapsed > size / rate - 3, f"replication took only {elapsed:.1f} s")
    output = cluster.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--verify").ok()
    check("is completed" in output and "Clearing topic-level throttles" in output, output)
