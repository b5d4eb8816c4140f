"""The broker under test as a leader: clients see no loss or duplicates when leaders move, crash, stall or lose their
disk.
"""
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
    """No acks=all record is lost during 20 leader moves between Moldau and Kafka brokers."""
    cluster.ensure_healthy()
    cluster.create_topic("moving", replicas_on(cluster.brokers, PARTITIONS), {"min.insync.replicas": "2"})
    with Traffic(cluster, "moving") as traffic:
        move_leaders(cluster, "moving", world.options.scale)
        traffic.finish()


def test_too_few_replicas(cluster):
    """Below min.insync.replicas nothing is committed, and the last known leader is reelected (KIP-966)."""
    peer, broker_under_test, topic = cluster.peers[0], cluster.broker_under_test, "insync"
    cluster.ensure_healthy()
    cluster.create_topic(topic, [[broker_under_test.number, peer.number]], {"min.insync.replicas": "2"})

    def produce_error(**settings):
        return raw.produce(broker_under_test.port, topic, raw.batch(), **settings).error

    def has_state(leader, isr, eligible):
        output = cluster.tool("kafka-topics", "--describe", "--topic", topic, at=cluster.peers[1]).ok()
        pattern = rf"Leader: {leader} Replicas: \S+ Isr: {isr}\s*Elr: ({eligible})\b"
        return re.search(pattern, re.sub(r"\s+", " ", output))

    both = f"{peer.number},{broker_under_test.number}|{broker_under_test.number},{peer.number}"
    equal(produce_error(), 0, "the response to acks=all with two replicas")
    peer.kill()
    eventually(lambda: has_state(broker_under_test.number, broker_under_test.number, peer.number), "the ISR has only the broker under test, and the peer is in the ELR")
    equal(produce_error(), NOT_ENOUGH_REPLICAS, "the response to acks=all with one replica")
    equal(produce_error(acks=1), 0, "the response to acks=1 with one replica")
    equal(high_watermarks(cluster, topic), {0: 1}, "the high watermark")
    broker_under_test.kill()
    eventually(lambda: has_state("none", "", both), "the partition has no leader")
    peer.start()
    eventually(lambda: has_state("none", "", broker_under_test.number), "the peer leaves the ELR after its unclean shutdown")
    broker_under_test.start()
    cluster.ensure_healthy()
    equal(cluster.metadata().topics[topic][0].leader, broker_under_test.number, "the leader")
    eventually(lambda: high_watermarks(cluster, topic) == {0: 2}, "the record with acks=1 can be read")


def test_nearest_replica(cluster):
    """Consumers fetch from the replica in their rack (KIP-392), whether Moldau or Kafka leads."""
    cluster.ensure_healthy()
    peer, broker_under_test = cluster.peers[0], cluster.broker_under_test
    for leader, follower in ((peer, broker_under_test), (broker_under_test, peer)):
        topic = f"led-by-{leader.number}"
        cluster.create_topic(topic, [[leader.number, follower.number]])
        Librdkafka().produce(cluster.bootstrap, topic, [Record(None, b"%d" % n) for n in range(1000)])
        read_in_rack(cluster, topic, follower, 1000)


def read_in_rack(cluster, topic, broker, count):
    """Reads a topic as a consumer in the broker's rack. Fails unless the client ends up fetching from that broker."""
    sources, consumed = [], []

    def on_statistics(statistics):
        partitions = json.loads(statistics)["topics"].get(topic, {}).get("partitions", {})
        sources.append(partitions.get("0", {}).get("broker"))

    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "client.rack": broker.properties["broker.rack"],
                         "group.id": "none", "log_level": 0, "statistics.interval.ms": 100, "stats_cb": on_statistics})
    consumer.assign([TopicPartition(topic, 0, 0)])

    def is_done():
        consumed.extend(m for m in consumer.consume(count, timeout=0.2) if not m.error())
        return len(consumed) >= count and sources[-1:] == [broker.number]

    eventually(is_done, f"a consumer has read {topic} from {broker}")
    consumer.close()
    equal([m.offset() for m in consumed], list(range(count)), "the offsets read")
