"""Small clusters, with librdkafka's clients and the command line. tests/faults/cluster has the other faults."""
import subprocess

from tests.harness.checks import TIMEOUT, eventually, settle
from tests.harness.cluster import replicas_on
from tests.harness.node import moldau_binary
from tests.harness.requests import error_of_list_offsets
from tests.harness.traffic import LIBRDKAFKA, Traffic

UNKNOWN_LEADER_EPOCH = 75
MEMBER = {"kind": "member", "name": "member", "group": "billing"}


def test_each_node_ends(world):
    """Writes continue without each node, and no acknowledged record or committed offset is lost, doubled or reordered."""
    cluster = world.new_cluster(controller=None, peers=0, guests=3)
    cluster.start()
    cluster.create_topic("orders", replicas_on(cluster.brokers, 3), {"min.insync.replicas": "2"})
    first, second, third = cluster.brokers
    with Traffic(cluster, "orders", java=(), librdkafka=(*LIBRDKAFKA, MEMBER)) as traffic:
        for end in (first.kill, second.stop, third.kill):
            end()
            traffic.await_writes()
            cluster.make_whole()
        traffic.finish()


def test_drain_beside_a_dead_and_a_cordoned_broker(world):
    """The replica goes to the one broker that may take it, and the move ends although another replica stays away."""
    cluster = world.new_cluster(controller=world.target, peers=0, guests=5)
    cluster.broker(4).properties["cordoned.log.dirs"] = "*"
    cluster.make_whole()
    cluster.create_topic("orders", [[1, 2, 3]])
    for number in (2, 3):
        cluster.broker(number).stop()
    settle(lambda: [b for b in cluster.awake() if set(cluster.look(b).brokers) != {1, 4, 5}])
    subprocess.run([moldau_binary(), "-b", cluster.bootstrap, "cluster", "drain", "3", "--yes"], check=True, timeout=TIMEOUT)
    eventually(lambda: cluster.look().topics["orders"][0].replicas == [1, 2, 5], "broker 5 has the replica")


def test_follower_checks_the_leader_epoch(world):
    """KIP-320: the error says whose metadata is outdated, the client's or the broker's."""
    cluster = world.new_cluster(controller=None, peers=0, guests=3)
    cluster.start()
    cluster.create_topic("orders", replicas_on(cluster.brokers, 1))
    state = cluster.look().topics["orders"][0]
    follower = next(broker for broker in cluster.brokers if broker.number != state.leader)
    eventually(lambda: error_of_list_offsets(follower.port, "orders", 0, state.epoch + 100) == UNKNOWN_LEADER_EPOCH,
               "the follower says that it does not know the epoch")
