"""Moldau and Apache Kafka share a store and __remote_log_metadata. Each continues what the other has uploaded."""
import time

import pytest
from confluent_kafka import Producer

from tests.harness import raw, tiering
from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.messages import call
from tests.harness.node import Node
from tests.harness.records import FAST_RECONNECT, committed
from tests.harness.tiering import local_segments, remote_segments

TOPIC = "tiered"
# Local retention leaves only the active segment.
TIERED = {"remote.storage.enable": "true", "segment.bytes": "1048576", "retention.ms": "-1", "local.retention.bytes": "1"}
LATEST, EARLIEST, EARLIEST_LOCAL, LATEST_TIERED = -1, -2, -4, -5

in_both_directions = pytest.mark.parametrize("direction", (1, -1), ids=("kafka_first", "kafka_last"))


def offset_at(node, timestamp):
    """Returns the node's answer to ListOffsets: an offset or the name of an error."""
    request = {"replicaId": -1, "topics": [{"name": TOPIC, "partitions": [{"timestamp": timestamp}]}], "timeoutMs": TIMEOUT * 500}
    deadline = time.monotonic() + TIMEOUT / 2
    (answer,) = call(node.port, "ListOffsets", 10, request)["topics"][0]["partitions"]
    if node.target == "kafka" and answer.get("errorCode") == "REQUEST_TIMED_OUT" and time.monotonic() < deadline:
        return offset_at(node, timestamp)  # findings/kafka-remote-lookup-times-out-at-once.sh
    return answer.get("errorCode") or answer.get("offset", -1)


class History:
    """Writes to the topic, and checks that a leader serves all of it."""

    def __init__(self, store):
        self.store, self.keys, self.offsets_by_time = store, [], {}
        self.timestamp = int(time.time() * 1000) + 1_800_000  # later than any transaction marker

    def write(self, leader):
        """Commits, aborts and commits a transaction. Each is larger than a segment."""
        producer = Producer({"bootstrap.servers": leader.bootstrap, "transactional.id": "writer", "batch.size": 100_000, **FAST_RECONNECT})
        producer.init_transactions(TIMEOUT)
        for is_committed in (True, False, True):
            times = range(self.timestamp, self.timestamp + 30)
            self.timestamp = times.stop
            producer.begin_transaction()
            for timestamp in times:
                producer.produce(TOPIC, b"x" * 40_000, str(timestamp), timestamp=timestamp, on_delivery=self.on_delivery)
            producer.flush(TIMEOUT)
            (producer.commit_transaction if is_committed else producer.abort_transaction)(TIMEOUT)
            self.keys += map(str, times if is_committed else ())
        end = max(self.offsets_by_time.values()) + 2
        eventually(lambda: offset_at(leader, LATEST) == end, "the last marker is replicated")

    def on_delivery(self, error, message):
        check(error is None, f"a record was not delivered: {error}")
        self.offsets_by_time[message.timestamp()[1]] = message.offset()

    def check_served_by(self, leader):
        def wrong_offsets():
            local, remote = local_segments(leader, TOPIC), remote_segments(self.store, TOPIC)
            if len(local) != 1 or not remote:
                return f"{leader} has the local segments {local}, and there are {len(remote)} remote ones"
            expected = {EARLIEST: 0, EARLIEST_LOCAL: local[0], LATEST_TIERED: max(segment["endOffset"] for segment in remote)}
            return {query: (offset, answer) for query, offset in expected.items() if (answer := offset_at(leader, query)) != offset}

        settle(wrong_offsets)
        check(offset_at(leader, EARLIEST_LOCAL) > 0, "no segment was deleted locally")
        equal([key for key, _ in committed(leader, TOPIC)], self.keys, f"the committed records from {leader}")
        samples = dict(list(self.offsets_by_time.items())[::17])
        equal({timestamp: offset_at(leader, timestamp) for timestamp in samples}, samples, f"offsets by time from {leader}")


@pytest.fixture
def store(world):
    return tiering.directory_store(world.directory / "store")


@pytest.fixture
def cluster(world, store):
    """Broker 1 runs Apache Kafka, and broker 2 is under test. Each leads some partitions of __remote_log_metadata."""
    started = world.new_cluster(peers=1)
    for node in (started.controller, *started.brokers):
        node.properties |= tiering.settings(node.target, store, metadata_replicas=2)
        if node.target == "moldau":
            node.properties |= tiering.SHORT_BACKUP
    started.start()
    return started


def alter(cluster, configs):
    cluster.tool("kafka-configs", "--alter", "--topic", TOPIC, "--add-config", configs).ok()


def test_leadership_moves(cluster, store):
    """Each leader serves the segments of its predecessors, and adds its own."""
    kafka, other = cluster.brokers
    cluster.create_topic(TOPIC, [[kafka.number, other.number]], TIERED)
    history = History(store)
    for leader, successor in ((kafka, other), (other, kafka), (kafka, other)):
        history.write(leader)
        history.check_served_by(leader)
        equal(remote_segments(store, TOPIC)[-1]["brokerId"], leader.number, "the broker that uploaded the last segment")
        cluster.move_leadership_to(TOPIC, successor)
        history.check_served_by(successor)


@in_both_directions
def test_new_replica_copies_only_the_tail(cluster, store, direction):
    """It takes the epochs and producers from the store: as leader, it recognizes a batch that it never held."""
    old, new = cluster.brokers[::direction]
    cluster.create_topic(TOPIC, [[old.number]], TIERED)
    history = History(store)
    batch = raw.batch([raw.record(key=b"once")], producer=(4242, 0, 0), timestamp=int(time.time() * 1000))

    def offset_of_batch(leader):
        return raw.produce(leader.port, TOPIC, batch).base_offset

    equal(offset_of_batch(old), 0, "the offset of the idempotent batch")
    history.keys.append("once")
    history.write(old)
    history.check_served_by(old)
    equal(offset_of_batch(old), 0, "the offset of the batch when repeated")

    alter(cluster, "local.retention.bytes=-2")  # so that the new replica keeps whatever it copies
    cluster.reassign({(TOPIC, 0): [old.number, new.number]})
    cluster.ensure_healthy()
    equal(local_segments(new, TOPIC), local_segments(old, TOPIC), "the segments of the new replica")
    cluster.move_leadership_to(TOPIC, new)
    history.check_served_by(new)
    if new.target != "kafka":  # Apache Kafka 4.4 deletes the producer snapshot that it has just fetched
        equal(offset_of_batch(new), 0, "the offset of the batch when repeated to the new leader")


@in_both_directions
def test_retention_deletes_the_objects_of_the_other(cluster, store, direction):
    uploader, deleter = cluster.brokers[::direction]
    cluster.create_topic(TOPIC, [[uploader.number, deleter.number]], TIERED)
    history = History(store)
    history.write(uploader)
    history.check_served_by(uploader)
    cluster.move_leadership_to(TOPIC, deleter)
    history.check_served_by(deleter)

    alter(cluster, "retention.bytes=1")
    settle(lambda: tiering.objects(store, TOPIC))
    eventually(lambda: offset_at(deleter, EARLIEST) == local_segments(deleter, TOPIC)[0], "the log starts at its local segment")


def test_log_directory_changes_hands(world, store):
    history = History(store)
    for target in (world.target, "kafka", world.target):
        properties = {**tiering.settings(target, store), "transaction.state.log.num.partitions": "1"}
        with Node(target, world.directory / "node", world.port, properties, world.shards) as world.node:
            world.node.start()
            if history.keys:
                history.check_served_by(world.node)
            else:
                world.create(TOPIC, **TIERED)
            history.write(world.node)
            history.check_served_by(world.node)
            world.node.stop()
