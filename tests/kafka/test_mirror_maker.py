"""MirrorMaker 2 between Moldau and Apache Kafka. Contributes a row to the table of tests/clients/ecosystem."""
import pytest
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource

from tests.clients.ecosystem.catalog import program
from tests.harness import schedules
from tests.harness.application import JavaApplication
from tests.harness.checks import TIMEOUT, equal
from tests.harness.node import Node
from tests.harness.records import FAST_RECONNECT, committed, create_topics, write
from tests.harness.requests import metadata_of

MIRROR = "4.3.2"  # Maven Central has no MirrorMaker 4.4.0
# The minimal MirrorMaker config for two single-node clusters.
ONE_WAY = """clusters=here,there
here.bootstrap.servers={here}
there.bootstrap.servers={there}
here->there.enabled=true
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
"""
BOTH_WAYS = ONE_WAY + """there->here.enabled=true
topics=orders
sync.group.offsets.enabled=true
# Translate group offsets exactly; by default they may be up to 100 records too low.
offset.lag.max=0
emit.checkpoints.interval.seconds=1
sync.group.offsets.interval.seconds=1
refresh.groups.interval.seconds=1
"""


def read_as_member(node, group, topic, count):
    """Consumes, commits and returns a group's next `count` values from a single-partition topic."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                         **FAST_RECONNECT})
    consumer.subscribe([topic])
    messages = consumer.consume(count, timeout=TIMEOUT)
    consumer.close()
    return [message.value().decode() for message in messages]


def offset_of(node, group, topic):
    """Returns the group's committed offset for partition 0, or a negative number."""
    admin = AdminClient({"bootstrap.servers": node.bootstrap, **FAST_RECONNECT})
    request = ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0)])
    return admin.list_consumer_group_offsets([request])[group].result(TIMEOUT).topic_partitions[0].offset


def setting(node, topic, name):
    admin, resource = AdminClient({"bootstrap.servers": node.bootstrap, **FAST_RECONNECT}), ConfigResource("topic", topic)
    return admin.describe_configs([resource])[resource].result(TIMEOUT)[name].value


@program("MirrorMaker 2", MIRROR, "processing",
         "mirrors a topic with its settings to Apache Kafka and another topic back; a group resumes at its translated "
         "offsets on the other cluster")
def test_mirror_maker(world):
    def orders(name, start, end):
        return [f"{name} {number}" for number in range(start, end)]

    with world.start_node() as here, Node("kafka", world.directory / "there", world.port + 20) as there, \
            JavaApplication(world.directory / "mirror", "org.apache.kafka.connect.mirror.MirrorMaker",
                            f"org.apache.kafka:connect-mirror:{MIRROR}") as mirror:
        there.start()
        clusters = [("here", here, there), ("there", there, here)]
        for name, node, _ in clusters:
            create_topics(node, "orders", partitions=1, config={"max.message.bytes": "123456"})
            write(node, "orders", orders(name, 0, 100))
            equal(read_as_member(node, f"group-{name}", "orders", 100), orders(name, 0, 100), f"the records that group-{name} consumed")
        properties = mirror.directory / "mirror.properties"
        properties.write_text(BOTH_WAYS.format(here=here.bootstrap, there=there.bootstrap))
        mirror.start(properties)
        for name, _, other in clusters:
            mirror.expect(lambda: offset_of(other, f"group-{name}", f"{name}.orders") == 100,
                          f"the offset of group-{name} is synced to the other cluster")
        for name, node, other in clusters:
            write(node, "orders", orders(name, 100, 150))
            equal(read_as_member(other, f"group-{name}", f"{name}.orders", 50), orders(name, 100, 150),
                  f"the records that group-{name} consumed after moving to the other cluster")
            equal([value for _, value in committed(other, f"{name}.orders")], orders(name, 0, 150), "the mirror")
            equal(setting(other, f"{name}.orders", "max.message.bytes"), "123456", "max.message.bytes of the mirror")


@pytest.mark.moldau_only("Apache Kafka has no schedule topics")
def test_schedule_topic_and_its_target(world):
    """With its defaults, MirrorMaker mirrors both topics to Apache Kafka, which would reject Moldau's configs."""
    def contents(node, topic):
        return [(r.partition, r.timestamp, r.content()) for r in schedules.read(node, topic)]

    schedules.deliver_some(world, 100)
    there = world.start_node(target="kafka", auto_create_topics_enable="false")
    with JavaApplication(world.directory / "mirror", "org.apache.kafka.connect.mirror.MirrorMaker",
                         f"org.apache.kafka:connect-mirror:{MIRROR}") as mirror:
        properties = mirror.directory / "mirror.properties"
        properties.write_text(ONE_WAY.format(here=world.bootstrap, there=there.bootstrap))
        mirror.start(properties)
        for topic in (schedules.TARGET, schedules.SCHEDULE):
            expected = contents(world, topic)
            mirror.expect(lambda: len(contents(there, f"here.{topic}")) >= len(expected), f"{topic} is mirrored")
            equal(contents(there, f"here.{topic}"), expected, f"the mirror of {topic}")
    mirrored_configs = [setting(there, f"here.{schedules.SCHEDULE}", name) for name in ("retention.ms", "message.timestamp.type")]
    equal(mirrored_configs, ["-1", "CreateTime"], "the settings of an ordinary topic without retention")
    equal([topic for topic in metadata_of(there.port).topics if schedules.JOURNAL in topic], [], "mirrors of the journal")
