"""The guest leads: clients lose nothing, and get nothing twice, when leaders move, die, freeze or lose their disk."""
import json
import re

from confluent_kafka import Consumer, TopicPartition

from tests.harness import raw
from tests.harness.checks import equal, eventually
from tests.harness.clients import Librdkafka, Record
from tests.harness.cluster import replicas_on
from tests.harness.leader_moves import move_leaders
from tests.harness.traffic import Traffic, high_watermarks

PARTITIONS = 4
NOT_ENOUGH_REPLICAS = 19


def test_leader_moves(world, cluster):
    """acks=all holds through 20 leader moves between both kinds of broker."""
    cluster.make_whole()
    cluster.create_topic("moving", replicas_on(cluster.brokers, PARTITIONS), {"min.insync.replicas": "2"})
    with Traffic(cluster, "moving") as traffic:
        move_leaders(cluster, "moving", world.options.scale)
        traffic.finish()


def test_too_few_replicas(cluster):
    """Below min.insync.replicas nothing is committed, and the last leader returns as leader."""
    peer, guest, topic = cluster.peers[0], cluster.guest, "insync"
    cluster.make_whole()
    cluster.create_topic(topic, [[guest.number, peer.number]], {"min.insync.replicas": "2"})

    def produced(**settings):
        return raw.produce(guest.port, topic, raw.batch(), **settings).error

    def is_described(leader, isr, eligible):
        said = cluster.tool("kafka-topics", "--describe", "--topic", topic, at=cluster.peers[1]).ok()
        wanted = rf"Leader: {leader} Replicas: \S+ Isr: {isr}\s*Elr: ({eligible})\b"
        return re.search(wanted, re.sub(r"\s+", " ", said))

    both = f"{peer.number},{guest.number}|{guest.number},{peer.number}"
    equal(produced(), 0, "the answer to acks=all with two replicas")
    peer.kill()
    eventually(lambda: is_described(guest.number, guest.number, peer.number), "the guest is alone, the peer is eligible")
    equal(produced(), NOT_ENOUGH_REPLICAS, "the answer to acks=all with one replica")
    equal(produced(acks=1), 0, "the answer to acks=1 with one replica")
    equal(high_watermarks(cluster, topic), {0: 1}, "the high watermark")
    guest.kill()
    eventually(lambda: is_described("none", "", both), "nobody leads")
    peer.start()
    eventually(lambda: is_described("none", "", guest.number), "the peer, which was killed, is no longer eligible")
    guest.start()
    cluster.make_whole()
    equal(cluster.look().topics[topic][0].leader, guest.number, "the leader")
    eventually(lambda: high_watermarks(cluster, topic) == {0: 2}, "the record with acks=1 can be read")


def test_nearest_replica(cluster):
    """Consumers read from the replica in their rack, whichever kind leads."""
    cluster.make_whole()
    peer, guest = cluster.peers[0], cluster.guest
    for leader, follower in ((peer, guest), (guest, peer)):
        topic = f"led-by-{leader.number}"
        cluster.create_topic(topic, [[leader.number, follower.number]])
        Librdkafka().produce(cluster.bootstrap, topic, [Record(None, b"%d" % n) for n in range(1000)])
        read_in_rack(cluster, topic, follower, 1000)


def read_in_rack(cluster, topic, broker, count):
    """Reads a topic as a consumer in the broker's rack. Fails unless the client ends up fetching from that broker."""
    sources, got = [], []

    def note(statistics):
        partitions = json.loads(statistics)["topics"].get(topic, {}).get("partitions", {})
        sources.append(partitions.get("0", {}).get("broker"))

    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "client.rack": broker.properties["broker.rack"],
                         "group.id": "none", "log_level": 0, "statistics.interval.ms": 100, "stats_cb": note})
    consumer.assign([TopicPartition(topic, 0, 0)])

    def is_done():
        got.extend(m for m in consumer.consume(count, timeout=0.2) if not m.error())
        return len(got) >= count and sources[-1:] == [broker.number]

    eventually(is_done, f"a consumer has read {topic} from {broker}")
    consumer.close()
    equal([m.offset() for m in got], list(range(count)), "the offsets read")
