"""Coordinators move between Moldau and Kafka brokers with the leadership of __consumer_offsets and
__transaction_state.
"""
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
    cluster.ensure_healthy()
    assignment = replicas_on(cluster.brokers, INTERNAL_PARTITIONS)
    cluster.reassign({(coordinators, p): replicas for p, replicas in enumerate(assignment)})
    cluster.create_topic(topic, assignment)
    cluster.create_topic(copies, assignment)
    copier = {"kind": "copier", "name": "copier", "group": f"{topic}-copier", "to": copies}
    with Traffic(cluster, topic, (*java, copier), librdkafka) as traffic:
        def move_to(broker):
            cluster.move_leadership_to(coordinators, broker)
            traffic.await_writes()
            time.sleep(2)  # let the new coordinator do some work

        for broker in (cluster.broker_under_test, cluster.peers[0], cluster.broker_under_test):
            move_to(broker)
        cluster.broker_under_test.kill()
        time.sleep(1)
        cluster.ensure_healthy()
        move_to(cluster.broker_under_test)
        log = traffic.finish()
    equal(records_of(read(cluster, copies)), records_of(log), "the records that were copied exactly once")


def test_groups_move(cluster):
    """Groups and transactional offset commits move between Moldau and Kafka coordinators without loss."""
    # One classic member and one consumer protocol member, which makes it a KIP-848 group.
    java = ({"kind": "producer", "name": "java"}, {"kind": "member", "name": "java-member", "group": "moving-group"})
    consumer_protocol_member = {"kind": "member", "name": "librdkafka-member", "group": "moving-group", "settings": {"group.protocol": "consumer"}}
    copy_while_coordinators_move(cluster, "__consumer_offsets", "grouped", java, (consumer_protocol_member,))


def test_transactions_move(cluster):
    """Transactions continue while their coordinator moves between Moldau and Kafka brokers.

    A race in Apache Kafka can force the producer to be replaced:
    findings/kafka-replaced-coordinator-ends-producer.sh.
    """
    copy_while_coordinators_move(cluster, "__transaction_state", "transacted",
                                 ({"kind": "transactions", "name": "transactions"},),
                                 ({"kind": "producer", "name": "librdkafka"},))


def test_streams_group_moves(cluster):
    """A Kafka Streams application counts exactly once while its streams group moves between Moldau and Kafka
    coordinators.
    """
    cluster.ensure_healthy()
    cluster.reassign({("__consumer_offsets", p): replicas for p, replicas in enumerate(replicas_on(cluster.brokers, INTERNAL_PARTITIONS))})

    def has_assigned_tasks():
        result = subprocess.run([moldau_binary(), "group", "describe", "shop", "--json", "-b", cluster.bootstrap], capture_output=True, timeout=TIMEOUT)
        group = json.loads(result.stdout) if result.returncode == 0 else {}
        return group.get("state") == "Stable" and len(group["members"]) == 4

    def move(_):
        # If a coordinator move loses the response with a member's tasks, Apache Kafka never resends them:
        # findings/kafka-streams-group-lost-response.sh.
        eventually(has_assigned_tasks, "the four threads have their tasks")
        for broker in (cluster.broker_under_test, cluster.peers[0], cluster.broker_under_test, cluster.peers[1]):
            cluster.move_leadership_to("__consumer_offsets", broker)
            time.sleep(4)

    # Waits for the leaders: a leader that rejects a producer's first batch but accepts the second will never accept the
    # first.
    def create(_, *names):
        for name in names:
            cluster.create_topic(name, replicas_on(cluster.brokers, 3))

    run_shop(cluster.directory / "shop", cluster, move, protocol="streams", replicas=3, create=create)
