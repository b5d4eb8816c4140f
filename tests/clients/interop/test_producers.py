"""Idempotent producers."""

from tests.harness.checks import equal
from tests.harness.clients import Record


def test_idempotent(world):
    """Idempotent producers of every client write each record once and in order."""
    for client in world.clients:
        topic = f"idempotent-{client.name}"
        world.create(topic, 2)
        client.produce(world.bootstrap, topic, [Record(None, str(i).encode(), partition=i % 2) for i in range(2000)], codec="gzip", idempotent=True)
        consumed = world.client("librdkafka").consume(world.bootstrap, topic, 2000)
        for partition in (0, 1):
            equal([int(r.value) for r in consumed if r.partition == partition], list(range(partition, 2000, 2)), f"{client.name}: partition {partition}")


def test_describe_producers(world):
    """kafka-transactions describes the producers of a partition as for Apache Kafka."""
    world.create("described")
    world.client("java").produce(world.bootstrap, "described", [Record(b"k", b"v")] * 3, idempotent=True)
    output = world.tool("kafka-transactions", "describe-producers", "--topic", "described", "--partition", "0").ok()
    head, row = [line.split() for line in output.strip().splitlines()]
    fields = dict(zip(head, row))
    equal({k: fields[k] for k in ("ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "CurrentTransactionStartOffset")},
          {"ProducerEpoch": "0", "LatestCoordinatorEpoch": "-1", "LastSequence": "2", "CurrentTransactionStartOffset": "None"}, "the producer")


def test_min_insync_above_replicas(world):
    """min.insync.replicas above the replication factor does not block producers, and kafka-topics shows it as for
    Apache Kafka.
    """
    world.create("templated", min_insync_replicas=2)
    for name in ("java", "librdkafka"):
        world.client(name).produce(world.bootstrap, "templated", [Record(b"k", b"v")], acks="all")
    equal(len(world.client("librdkafka").consume(world.bootstrap, "templated", 2)), 2, "records")
    with world.transcript("min_insync") as t:
        for option in ("--under-min-isr-partitions", "--at-min-isr-partitions", "--under-replicated-partitions"):
            t.run("kafka-topics", "--describe", "--topic", "templated", option)


def test_unique_producer_ids(world):
    """Each producer gets its own producer id."""
    world.create("own-ids")
    for name in ("java", "librdkafka", "kafka-python", "java"):
        world.client(name).produce(world.bootstrap, "own-ids", [Record(b"k", b"v")], idempotent=True)
    output = world.tool("kafka-transactions", "describe-producers", "--topic", "own-ids", "--partition", "0").ok()
    ids = [line.split()[0] for line in output.strip().splitlines()[1:]]
    equal(len(set(ids)), 4, f"producer ids: {ids}")
