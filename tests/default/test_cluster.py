"""Small clusters, with librdkafka clients and the CLI. tests/faults/cluster covers the other faults."""
import socket
import subprocess

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.cluster import replicas_on
from tests.harness.command import moldau
from tests.harness.messages import call
from tests.harness.node import moldau_binary
from tests.harness.records import write
from tests.harness.requests import fetch, fetch_error, list_offsets_error
from tests.harness.traffic import LIBRDKAFKA, Traffic

OFFSET_OUT_OF_RANGE, NOT_LEADER_OR_FOLLOWER, UNKNOWN_LEADER_EPOCH = 1, 6, 75
MEMBER = {"kind": "member", "name": "member", "group": "billing"}


def test_each_node_goes_down_in_turn(world):
    """Writes continue while any one node is down. No acknowledged record or committed offset is lost, duplicated or
    reordered.
    """
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    cluster.start()
    cluster.create_topic("orders", replicas_on(cluster.brokers, 3), {"min.insync.replicas": "2"})
    first, second, third = cluster.brokers
    with Traffic(cluster, "orders", java=(), librdkafka=(*LIBRDKAFKA, MEMBER)) as traffic:
        for take_down in (first.kill, second.stop, third.kill):
            take_down()
            traffic.await_writes()
            cluster.ensure_healthy()
        traffic.finish()


@pytest.mark.moldau_only("Apache Kafka does not respond while it starts")
def test_started_broker_is_unfenced(world):
    """Other tests rely on this. Here the broker responds seconds earlier, while it waits for a silent store's backup."""
    store = world.enter_context(socket.create_server(("127.0.0.1", 0)))
    cluster = world.new_cluster(controller="moldau", peers=0)
    (broker,) = cluster.brokers
    cluster.start()
    cluster.create_topic("__remote_log_metadata", [[1]])  # without it, there is no backup to wait for
    broker.stop()
    broker.properties |= {
        "moldau.remote.store": "s3://backup/", "moldau.remote.store.endpoint": f"http://127.0.0.1:{store.getsockname()[1]}",
        "moldau.remote.store.access.key.id": "id", "moldau.remote.store.secret.access.key": "secret",
        "moldau.remote.backup.interval.ms": "60000"}
    broker.start()
    cluster.create_topic("orders", [[1]])
    check("cannot compare the logs with the backup" in broker.output(), "the broker did not wait for the store")


def test_drain_with_a_dead_and_a_cordoned_broker(world):
    """The replica moves to the only eligible broker, and the reassignment completes although another replica stays
    offline.
    """
    cluster = world.new_cluster(controller=world.target, peers=0, brokers_under_test=5)
    cluster.broker(4).properties["cordoned.log.dirs"] = "*"
    cluster.ensure_healthy()
    cluster.create_topic("orders", [[1, 2, 3]])
    for number in (2, 3):
        cluster.broker(number).stop()
    settle(lambda: [b for b in cluster.live_brokers() if set(cluster.metadata(b).brokers) != {1, 4, 5}])
    subprocess.run([moldau_binary(), "-b", cluster.bootstrap, "cluster", "drain", "3", "--yes"], check=True, timeout=TIMEOUT)
    eventually(lambda: cluster.metadata().topics["orders"][0].replicas == [1, 2, 5], "broker 5 has the replica")


@pytest.mark.moldau_only("Apache Kafka has no HTTP port")
def test_lag_of_partitions_that_the_coordinator_lacks(world):
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    cluster.start()
    cluster.create_topic("__consumer_offsets", [[1]])
    cluster.create_topic("orders", [[1], [2], [3]])
    for partition in range(3):
        moldau(cluster, f"produce orders -p {partition}", "x\n" * 10 ** partition)
    moldau(cluster, "group seek billing --topic orders --to-earliest")
    coordinator = cluster.broker(1)
    eventually(lambda: coordinator.metric("kafka_consumergroup_lag_sum") == 111, "the sum has all partitions")
    eventually(lambda: coordinator.metric("moldau_group_lag_seconds", partition=2) > 0, "the alert has its metric")
    cluster.broker(3).freeze()
    metrics = eventually(lambda: "kafka_consumergroup_current_offset_sum{" in (text := coordinator.http("/metrics")) and text, "a scrape succeeds")
    cluster.broker(3).thaw()
    check("kafka_consumergroup_lag_sum{" not in metrics, metrics)


def test_follower_checks_the_leader_epoch(world):
    """KIP-320: the error code indicates whether the client's or the broker's metadata is stale."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    cluster.start()
    cluster.create_topic("orders", replicas_on(cluster.brokers, 1))
    state = cluster.metadata().topics["orders"][0]
    follower = next(broker for broker in cluster.brokers if broker.number != state.leader)
    eventually(lambda: list_offsets_error(follower.port, "orders", 0, state.epoch + 100) == UNKNOWN_LEADER_EPOCH,
               "the follower returns UNKNOWN_LEADER_EPOCH")


@pytest.mark.moldau_only("Apache Kafka returns an empty response or OFFSET_OUT_OF_RANGE")
def test_stale_follower_sends_a_consumer_to_the_leader(world):
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=2)
    cluster.start()
    cluster.create_topic("orders", [[1, 2]], {"min.insync.replicas": "1"})
    leader, follower = cluster.brokers

    def errors():
        return [fetch_error(follower.port, "orders", offset) for offset in range(3)]

    write(leader, "orders", ["first"])
    eventually(lambda: b"first" in fetch(follower.port, "orders", 0), "the follower serves the record")
    equal(errors(), [0, 0, OFFSET_OUT_OF_RANGE], "the errors of an in-sync follower")
    follower.stop()
    write(leader, "orders", ["second"])
    leader.stop()
    follower.start()
    eventually(lambda: fetch_error(follower.port, "orders", 0) == 0, "the follower serves what it has")
    equal(errors(), [0, NOT_LEADER_OR_FOLLOWER, NOT_LEADER_OR_FOLLOWER], "the errors of a stale follower")


@pytest.mark.moldau_only("Apache Kafka names broker 0")
def test_share_fetch_error_names_no_false_leader(world):
    request = {"groupId": "workers", "memberId": "a", "topics": [{"topicId": b"no such topic id", "partitions": [{}]}]}
    (answer,) = call(world.node.port, "ShareFetch", 1, request)["responses"][0]["partitions"]
    equal((answer["errorCode"], answer.get("currentLeader")), ("UNKNOWN_TOPIC_ID", {"leaderId": -1, "leaderEpoch": -1}), "the response")


def test_bootstrap_list_may_contain_spaces(world):
    subprocess.run([moldau_binary(), "-b", f"127.0.0.1:1, {world.node.bootstrap}", "topic", "list"], check=True, timeout=TIMEOUT)
