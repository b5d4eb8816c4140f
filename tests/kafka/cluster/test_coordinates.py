"""Coordinators move between both kinds of broker with the leadership of __consumer_offsets and __transaction_state."""
import json
import subprocess
import time

from tests.clients.exactly_once.shop import run_shop
from tests.harness.checks import TIMEOUT, equal, eventually
from tests.harness.cluster import replicas_on
from tests.harness.cluster_node import INTERNAL_PARTITIONS
from tests.harness.node import moldau_binary
from tests.harness.traffic import Traffic, read, records_of


def copy_while_coordinators_move(cluster, coordinators, topic, java, librdkafka):
    """Moves the leadership of `coordinators`, an internal topic, while clients use `topic` and copy it exactly once."""
    copies = f"{topic}-copies"
    cluster.make_whole()
    everywhere = replicas_on(cluster.brokers, INTERNAL_PARTITIONS)
    cluster.reassign({(coordinators, p): replicas for p, replicas in enumerate(everywhere)})
    cluster.create_topic(topic, everywhere)
    cluster.create_topic(copies, everywhere)
    copier = {"kind": "copier", "name": "copier", "group": f"{topic}-copier", "to": copies}
    with Traffic(cluster, topic, (*java, copier), librdkafka) as traffic:
        def move_to(broker):
            cluster.lead(coordinators, broker)
            traffic.await_writes()
            time.sleep(2)  # for the new coordinator to do some work

        for broker in (cluster.guest, cluster.peers[0], cluster.guest):
            move_to(broker)
        cluster.guest.kill()
        time.sleep(1)
        cluster.make_whole()
        move_to(cluster.guest)
        log = traffic.finish()
    equal(records_of(read(cluster, copies)), records_of(log), "the records that were copied exactly once")


def test_groups_move(cluster):
    """Groups and offsets in transactions move between both kinds of broker and lose nothing."""
    # One member of each protocol, so the group is one of KIP-848.
    java = ({"kind": "producer", "name": "java"}, {"kind": "member", "name": "java-member", "group": "moving-group"})
    newer = {"kind": "member", "name": "librdkafka-member", "group": "moving-group", "settings": {"group.protocol": "consumer"}}
    copy_while_coordinators_move(cluster, "__consumer_offsets", "grouped", java, (newer,))


def test_transactions_move(cluster):
    """Transactions go on while their coordinator moves between both kinds of broker.

    A race in Apache Kafka can replace the producer: findings/kafka-replaced-coordinator-ends-producer.sh.
    """
    copy_while_coordinators_move(cluster, "__transaction_state", "transacted",
                                 ({"kind": "transactions", "name": "transactions"},),
                                 ({"kind": "producer", "name": "librdkafka"},))


def test_streams_group_moves(cluster):
    """A Kafka Streams application counts exactly once while its streams group moves between both kinds of broker."""
    cluster.make_whole()
    cluster.reassign({("__consumer_offsets", p): replicas for p, replicas in enumerate(replicas_on(cluster.brokers, INTERNAL_PARTITIONS))})

    def has_its_tasks():
        described = subprocess.run([moldau_binary(), "group", "describe", "shop", "--json", "-b", cluster.bootstrap], capture_output=True, timeout=TIMEOUT)
        group = json.loads(described.stdout) if described.returncode == 0 else {}
        return group.get("state") == "Stable" and len(group["members"]) == 4

    def move(_):
        # If a move swallows the response that has a member's tasks, Apache Kafka never sends them again:
        # findings/kafka-streams-group-lost-response.sh.
        eventually(has_its_tasks, "the four threads have their tasks")
        for broker in (cluster.guest, cluster.peers[0], cluster.guest, cluster.peers[1]):
            cluster.lead("__consumer_offsets", broker)
            time.sleep(4)

    # Waits for the leaders. One that refuses a producer's first batch and takes the second never gets the first.
    def create(_, *names):
        for name in names:
            cluster.create_topic(name, replicas_on(cluster.brokers, 3))

    run_shop(cluster.folder / "shop", cluster, move, protocol="streams", replicas=3, create=create)
