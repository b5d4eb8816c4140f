"""Quotas, set with Kafka's tools, and what they do to clients."""
import time

import pytest
from confluent_kafka import Consumer, TopicPartition

from tests.harness.checks import TIMEOUT, check, equal

RATE = 1_000_000
BURST = 10 * RATE  # what a client that was silent may use at once
SECONDS = 4  # how long a client is measured after that
RECORD = 10_000


def test_tools(world):
    """kafka-configs sets, lists and removes those of users, clients and addresses."""
    user, every_user = ("--entity-type", "users", "--entity-name", "ann"), ("--entity-type", "users", "--entity-default")
    client, every_client = ("--entity-type", "clients", "--entity-name", "app"), ("--entity-type", "clients", "--entity-default")
    ip, every_ip = ("--entity-type", "ips", "--entity-name", "10.0.0.9"), ("--entity-type", "ips", "--entity-default")
    with world.transcript("quotas") as t:
        for entity, quotas in ((user, "producer_byte_rate=1000000"), (every_user, "consumer_byte_rate=2000000"),
                               (client, "controller_mutation_rate=0.5"), (every_client, "request_percentage=50.5"),
                               ((*user, *client), "producer_byte_rate=7"), ((*user, *every_client), "producer_byte_rate=8"),
                               (ip, "connection_creation_rate=100"), (every_ip, "connection_creation_rate=1000")):
            t.run("kafka-configs", "--alter", *entity, "--add-config", quotas)
        for entity in (client, every_client, ip, every_ip):
            t.run("kafka-configs", "--describe", *entity)
        t.run("kafka-configs", "--describe", "--entity-type", "users", ordered=False)
        t.run("kafka-configs", "--describe", "--entity-type", "users", "--entity-type", "clients", ordered=False)
        t.run("kafka-configs", "--alter", *user, "--add-config", "producer_byte_rate=0", keep="Quota")
        t.run("kafka-configs", "--alter", *user, "--add-config", "producer_byte_rate=1.5", keep="fraction")
        for entity, key in ((user, "producer_byte_rate"), (every_user, "consumer_byte_rate"),
                            (client, "controller_mutation_rate"), (every_client, "request_percentage"),
                            ((*user, *client), "producer_byte_rate"), ((*user, *every_client), "producer_byte_rate"),
                            (ip, "connection_creation_rate"), (every_ip, "connection_creation_rate")):
            t.run("kafka-configs", "--alter", *entity, "--delete-config", key)
        for kind in ("users", "clients", "ips"):
            t.run("kafka-configs", "--describe", "--entity-type", kind)


@pytest.mark.moldau_only("Apache Kafka lets nobody continue before its samples of the burst are old")
def test_rates(world):
    """A producer and a consumer get all their records through, and no faster than their quota."""
    world.create("limited")
    count = (BURST + SECONDS * RATE) // RECORD

    def produce():
        said = world.tool("kafka-producer-perf-test", "--topic", "limited", "--num-records", count, "--record-size", RECORD,
                          "--throughput", -1, "--command-property", "client.id=limited").ok()
        check(f"{count} records sent" in said, said)

    def consume():
        consumer = Consumer({"bootstrap.servers": world.bootstrap, "client.id": "limited", "group.id": "limited",
                             "fetch.message.max.bytes": 205_000})
        consumer.assign([TopicPartition("limited", 0, 0)])
        equal(sum(not message.error() for message in consumer.consume(count, TIMEOUT)), count, "records read")
        consumer.close()

    for key, work in (("producer_byte_rate", produce), ("consumer_byte_rate", consume)):
        world.tool("kafka-configs", "--alter", "--entity-type", "clients", "--entity-name", "limited", "--add-config", f"{key}={RATE}").ok()
        began = time.monotonic()
        work()
        took = time.monotonic() - began
        check(took > 0.9 * SECONDS, f"with {key}={RATE:,}, {count * RECORD:,} bytes took only {took:.1f} s")


def test_mutations(world):
    """Who has created too many partitions is refused, until the quota is removed."""
    entity = ("--entity-type", "users", "--entity-default")
    world.tool("kafka-configs", "--alter", *entity, "--add-config", "controller_mutation_rate=0.01").ok()
    world.create("mutation-1", 13)
    answer = world.tool("kafka-topics", "--create", "--topic", "mutation-2")
    check("throttling quota has been exceeded" in answer.out + answer.err, f"the second topic: {answer.out}{answer.err}")
    world.tool("kafka-configs", "--alter", *entity, "--delete-config", "controller_mutation_rate").ok()
    world.create("mutation-2")
