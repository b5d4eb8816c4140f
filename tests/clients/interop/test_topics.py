"""kafka-topics, and topics that are created automatically."""


from tests.harness.checks import check, eventually
from tests.harness.clients import Record


def test_topic_lifecycle(world):
    """create, list, describe, alter and delete work as in Apache Kafka."""
    with world.transcript("topics") as t:
        t.run("kafka-topics", "--create", "--topic", "life", "--partitions", "3", "--config", "retention.ms=86400000",
              "--config", "cleanup.policy=compact,delete")
        t.run("kafka-topics", "--create", "--topic", "life.dotted", "--replica-assignment", "1,1")
        t.run("kafka-topics", "--create", "--topic", "life_default")
        eventually(lambda: "life_default" in world.tool("kafka-topics", "--list").out, "the broker has learned of the topics")
        t.run("kafka-topics", "--list", "--exclude-internal", keep="^life")
        t.run("kafka-topics", "--describe", "--topic", "life")
        t.run("kafka-topics", "--describe", "--topic", "life.dotted")
        t.run("kafka-topics", "--describe", "--topic", "life_default")
        t.run("kafka-topics", "--alter", "--topic", "life", "--partitions", "5")
        eventually(lambda: "PartitionCount: 5" in world.tool("kafka-topics", "--describe", "--topic", "life").out,
                   "the broker has learned of the partitions")
        t.run("kafka-topics", "--describe", "--topic", "life")
        t.run("kafka-topics", "--describe", "--topic", "life", "--topics-with-overrides")
        t.run("kafka-topics", "--describe", "--under-replicated-partitions")
        t.run("kafka-topics", "--describe", "--unavailable-partitions")
        t.run("kafka-topics", "--describe", "--at-min-isr-partitions", "--topic", "life")
        for topic in ("life", "life.dotted", "life_default"):
            t.run("kafka-topics", "--delete", "--topic", topic)
        eventually(lambda: "life" not in world.tool("kafka-topics", "--list").out, "the deleted topics are gone from the list")
        t.run("kafka-topics", "--describe", "--topic", "life")


def test_rejected_topic_requests(world):
    """Invalid requests are rejected with Apache Kafka's messages."""
    with world.transcript("topics_refused") as t:
        t.run("kafka-topics", "--create", "--topic", "twice")
        t.run("kafka-topics", "--create", "--topic", "twice")
        t.run("kafka-topics", "--create", "--topic", "twice", "--if-not-exists")
        t.run("kafka-topics", "--create", "--topic", "bad name!")
        t.run("kafka-topics", "--create", "--topic", "x" * 250)
        t.run("kafka-topics", "--create", "--topic", "wide", "--replication-factor", "2")
        t.run("kafka-topics", "--create", "--topic", "none", "--partitions", "0")
        t.run("kafka-topics", "--create", "--topic", "config", "--config", "retention.ms=soon")
        t.run("kafka-topics", "--create", "--topic", "config", "--config", "no.such.key=1")
        t.run("kafka-topics", "--create", "--topic", "config", "--config", "min.insync.replicas=0")
        t.run("kafka-topics", "--create", "--topic", "config", "--config", "cleanup.policy=shred")
        t.run("kafka-topics", "--create", "--topic", "placed", "--replica-assignment", "7")
        t.run("kafka-topics", "--create", "--topic", "placed", "--replica-assignment", "1:1")
        t.run("kafka-topics", "--alter", "--topic", "twice", "--partitions", "1")
        t.run("kafka-topics", "--alter", "--topic", "missing", "--partitions", "2")
        t.run("kafka-topics", "--delete", "--topic", "missing")
        t.run("kafka-topics", "--describe", "--topic", "missing")
        t.run("kafka-topics", "--create", "--topic", "twi.ce_")
        t.run("kafka-topics", "--create", "--topic", "twi_ce.")
        t.run("kafka-topics", "--delete", "--topic", "twice")


def test_recreated_topic(world):
    """A deleted and recreated topic is empty and has a new topic id."""
    client = world.client("librdkafka")
    world.create("again")
    first_id = topic_id(world, "again")
    client.produce(world.bootstrap, "again", [Record(b"k", b"old")])
    world.tool("kafka-topics", "--delete", "--topic", "again").ok()
    eventually(lambda: "again" not in world.tool("kafka-topics", "--list").out.split(), "the topic is deleted")
    world.create("again")
    check(topic_id(world, "again") != first_id, "the recreated topic has the old topic id")
    client.produce(world.bootstrap, "again", [Record(b"k", b"new")])
    consumed = client.consume(world.bootstrap, "again", 1)
    check([(r.offset, r.value) for r in consumed] == [(0, b"new")], f"read {[(r.offset, r.value) for r in consumed]}")


def topic_id(world, topic):
    return world.tool("kafka-topics", "--describe", "--topic", topic).ok().split("TopicId:")[1].split()[0]


def test_auto_created(world):
    """Producing to a missing topic creates it, for every client."""
    for client in world.clients:
        topic = f"auto-{client.name}"
        if client.name == "franz-go":
            topic = "auto-franz"
        client.produce(world.bootstrap, topic, [Record(b"k", b"v")])
        consumed = world.client("librdkafka").consume(world.bootstrap, topic, 1)
        check([r.value for r in consumed] == [b"v"], f"{client.name}: read {[r.value for r in consumed]}")
    with world.transcript("topics_auto") as t:
        t.run("kafka-topics", "--describe", "--topic", "auto-java")
