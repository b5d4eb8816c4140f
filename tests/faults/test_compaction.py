"""Compaction under SIGKILL. tests/kafka compares the retained records with Apache Kafka's."""
import random
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.log_files import dump_log_errors, segment_contents
from tests.harness.node import Node
from tests.harness.reading import with_retries
from tests.harness.records import commit

TOPIC = "compacted"
# Compact as soon as anything is dirty.
EAGER = {"log.cleaner.backoff.ms": "200", "log.cleaner.min.cleanable.ratio": "0.0"}


def eager_node(world, target, name, **properties):
    """Returns a node without starting it. Nodes with the same name share a directory and ports."""
    return Node(target, world.directory / f"node-{name}", world.port, {**EAGER, **properties}, world.shards, program=world.program)


def create(world, node, **configs):
    args = [arg for key, value in configs.items() for arg in ("--config", f"{key.replace('_', '.')}={value}")]
    world.tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, "--create", "--topic", TOPIC, "--partitions", "1",
                    "--config", "cleanup.policy=compact", *args).ok()


def read(node):
    """Returns the whole topic as [(offset, key, value)]."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True,
                         "check.crcs": True, "log_level": 0})
    deadline = time.monotonic() + TIMEOUT
    start, _ = with_retries(lambda: consumer.get_watermark_offsets(TopicPartition(TOPIC, 0), timeout=TIMEOUT))
    consumer.assign([TopicPartition(TOPIC, 0, start)])
    records = []
    while time.monotonic() < deadline:
        for message in consumer.consume(1000, timeout=0.5):
            if message.error() is None:
                records.append((message.offset(), message.key(), message.value()))
            elif message.error().code() == -191:  # _PARTITION_EOF
                consumer.close()
                return records
            else:
                raise AssertionError(f"reading failed: {message.error()}")
    raise AssertionError("timed out before reaching the end of the topic")


def cleaned_up_to(node, topic=TOPIC):
    """Returns the cleaner's checkpoint for the topic's only partition."""
    file = node.data / "cleaner-offset-checkpoint"
    for line in file.read_text().splitlines()[2:] if file.exists() else []:
        name, partition, offset = line.rsplit(" ", 2)
        if name == topic and partition == "0":
            return int(offset)
    return 0


def test_group_offsets(world):
    """Committed offsets survive compaction of __consumer_offsets and SIGKILL."""
    with eager_node(world, "moldau", "groups", **{"offsets.topic.num.partitions": "1", "offsets.topic.segment.bytes": "1048576"}) as node:
        node.start()
        create(world, node)
        groups = [Consumer({"bootstrap.servers": node.bootstrap, "group.id": f"group-{n}", "log_level": 0}) for n in range(5)]
        committed = {}
        for n in range(2_000):
            commit(groups[n % 5], [TopicPartition(TOPIC, 0, n, metadata=f"{n}:" + "m" * 2_000)])
            committed[n % 5] = n
        for group in groups:
            group.close()
        directory = node.data / "__consumer_offsets-0"
        active = max(int(file.stem) for file in directory.glob("*.log"))
        eventually(lambda: cleaned_up_to(node, "__consumer_offsets") >= active, f"__consumer_offsets is clean up to offset {active}")
        size = sum(map(len, segment_contents(directory)))
        check(size < 1_200_000, f"{size} bytes of the original 4 MB remain")
        node.kill()
        equal(dump_log_errors(world.tools, node.data), [], "errors reported by kafka-dump-log")
        node.start()
        for n, offset in committed.items():
            consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": f"group-{n}", "log_level": 0})
            [found] = consumer.committed([TopicPartition(TOPIC, 0)], timeout=TIMEOUT)
            consumer.close()
            equal((found.offset, found.metadata.split(":")[0]), (offset, str(offset)), f"the offset of group-{n}")
        check("moldau_log_dirty_ratio" in node.http("/metrics"), "the dirty ratio metric is missing")
        node.stop()


class Writer(threading.Thread):
    """Writes numbered values to random keys until `stopped` is set, and remembers the last acknowledged offset and value of each key."""

    def __init__(self, node, first_number):
        super().__init__(daemon=True)
        self.producer = Producer({"bootstrap.servers": node.bootstrap, "acks": "all", "enable.idempotence": True, "linger.ms": 2,
                                  "compression.type": "lz4", "log_level": 0, "message.timeout.ms": 20_000})
        self.number, self.stopped, self.acknowledged = first_number, False, {}

    def run(self):
        while not self.stopped:
            key, self.number = b"key-%d" % random.randrange(300), self.number + 1
            try:
                self.producer.produce(TOPIC, key=key, value=b"%d:" % self.number + b"x" * random.randrange(800), on_delivery=self.delivered)
            except (BufferError, KafkaException):
                self.producer.poll(0.05)
            self.producer.poll(0)

    def delivered(self, error, message):
        if error is None:
            self.acknowledged[message.key()] = max(self.acknowledged.get(message.key(), (-1, b"")), (message.offset(), message.value()))


def cleaner_passes(node):
    """Counts the topic's cleaner passes in the node's log, across restarts."""
    return node.log_file.read_text().count(f"{TOPIC}-0: compacted offsets")


def check_kills_while_cleaning(world, kills):
    acknowledged, number = {}, 0
    node = eager_node(world, "moldau", "killed", **{"log.cleaner.backoff.ms": "1"})
    with node:
        node.start()
        create(world, node, internal_segment_bytes="60000", file_delete_delay_ms="100")
        for round_number in range(kills):
            writer = Writer(node, number)
            writer.start()
            cleaned = cleaner_passes(node)
            # A kill before the first compaction would test nothing, so wait for a cleaner pass, however slow the
            # machine is.
            eventually(lambda: cleaner_passes(node) > cleaned, f"round {round_number}: a cleaner pass has completed")
            time.sleep(random.uniform(0.2, 0.9))
            node.kill()
            writer.stopped = True
            writer.join()
            number = writer.number
            for key, last in writer.acknowledged.items():
                acknowledged[key] = max(acknowledged.get(key, (-1, b"")), last)
            node.start()
            newest = {}
            previous = -1
            for offset, key, value in read(node):
                check(offset > previous, f"round {round_number}: offset {offset} comes after {previous}")
                previous, newest[key] = offset, (offset, value)
            for key, (offset, value) in acknowledged.items():
                check(key in newest and newest[key][0] >= offset, f"round {round_number}: {key} at offset {offset} was acknowledged and is lost")
                check(newest[key][0] > offset or newest[key][1] == value, f"round {round_number}: wrong value for {key} at offset {offset}")
        active = max(int(file.stem) for file in (node.data / f"{TOPIC}-0").glob("*.log"))
        eventually(lambda: cleaned_up_to(node) >= active, f"everything below the active segment {active} is clean")
        node.stop()
        equal(dump_log_errors(world.tools, node.data), [], "errors reported by kafka-dump-log")


def test_killed_while_cleaning(world):
    """The last acknowledged value of every key survives SIGKILL of a node that compacts constantly."""
    check_kills_while_cleaning(world, 15 * world.options.scale)
