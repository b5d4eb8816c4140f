"""Three equal nodes with librdkafka's clients. tests/faults/cluster has the other faults."""
from tests.harness.cluster import replicas_on
from tests.harness.traffic import LIBRDKAFKA, Traffic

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
