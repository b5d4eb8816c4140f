"""Quotas set with Kafka's tools, and their effect on clients."""
import time

import pytest
from confluent_kafka import Consumer, TopicPartition

from tests.harness.checks import TIMEOUT, check, equal

RATE = 1_000_000
BURST = 10 * RATE  # the burst allowance of an idle client
SECONDS = 4  # measurement time after the burst
RECORD = 10_000


def test_tools(world):
    """kafka-configs sets, lists and removes user, client and IP quotas."""
    user, default_user = ("--entity-type", "users", "--entity-name", "ann"), ("--entity-type", "users", "--entity-default")
    client, default_client = ("--entity-type", "clients", "--entity-name", "app"), ("--entity-type", "clients", "--entity-default")
    ip, default_ip = ("--entity-type", "ips", "--entity-name", "10.0.0.9"), ("--entity-type", "ips", "--entity-default")
    with world.transcript("quotas") as t:
        for entity, quotas in ((user, "producer_byte_rate=1000000"), (default_user, "consumer_byte_rate=2000000"),
                               (client, "controller_mutation_rate=0.5"), (default_client, "request_percentage=50.5"),
                               ((*user, *client), "producer_byte_rate=7"), ((*user, *default_client), "producer_byte_rate=8"),
                               (ip, "connection_creation_rate=100"), (default_ip, "connection_creation_rate=1000")):
            t.run("kafka-configs", "--alter", *entity, "--add-config", quotas)
        for entity in (client, default_client, ip, default_ip):
            t.run("kafka-configs", "--describe", *entity)
        t.run("kafka-configs", "--describe", "--entity-type", "users", ordered=False)
        t.run("kafka-configs", "--describe", "--entity-type", "users", "--entity-type", "clients", ordered=False)
        t.run("kafka-configs", "--alter", *user, "--add-config", "producer_byte_rate=0", keep="Quota")
        t.run("kafka-configs", "--alter", *user, "--add-config", "producer_byte_rate=1.5", keep="fraction")
        for entity, key in ((user, "producer_byte_rate"), (default_user, "consumer_byte_rate"),
                            (client, "controller_mutation_rate"), (default_client, "request_percentage"),
                            ((*user, *client), "producer_byte_rate"), ((*user, *default_client), "producer_byte_rate"),
                            (ip, "connection_creation_rate"), (default_ip, "connection_creation_rate")):
            t.run("kafka-configs", "--alter", *entity, "--delete-config", key)
        for kind in ("users", "clients", "ips"):
            t.run("kafka-configs", "--describe", "--entity-type", kind)


@pytest.mark.moldau_only("Apache Kafka throttles a client until the burst's samples have expired")
def test_rates(world):
    """A producer and a consumer transfer all their records, no faster than their quota."""
    world.create("limited")
    count = (BURST + SECONDS * RATE) // RECORD

    def produce():
        output = world.tool("kafka-producer-perf-test", "--topic", "limited", "--num-records", count, "--record-size", RECORD,
                            "--throughput", -1, "--command-property", "client.id=limited").ok()
        check(f"{count} records sent" in output, output)

    def consume():
        consumer = Consumer({"bootstrap.servers": world.bootstrap, "client.id": "limited", "group.id": "limited",
                             "fetch.message.max.bytes": 205_000})
        consumer.assign([TopicPartition("limited", 0, 0)])
        equal(sum(not message.error() for message in consumer.consume(count, TIMEOUT)), count, "records read")
        consumer.close()

    for key, work in (("producer_byte_rate", produce), ("consumer_byte_rate", consume)):
        world.tool("kafka-configs", "--alter", "--entity-type", "clients", "--entity-name", "limited", "--add-config", f"{key}={RATE}").ok()
        start = time.monotonic()
        work()
        elapsed = time.monotonic() - start
        check(elapsed > 0.9 * SECONDS, f"with {key}={RATE:,}, {count * RECORD:,} bytes took only {elapsed:.1f} s")


def test_mutations(world):
    """A user who exceeds controller_mutation_rate is rejected until the quota is removed."""
    entity = ("--entity-type", "users", "--entity-default")
    world.tool("kafka-configs", "--alter", *entity, "--add-config", "controller_mutation_rate=0.01").ok()
    world.create("mutation-1", 13)
    result = world.tool("kafka-topics", "--create", "--topic", "mutation-2")
    check("throttling quota has been exceeded" in result.out + result.err, f"the second topic: {result.out}{result.err}")
    world.tool("kafka-configs", "--alter", *entity, "--delete-config", "controller_mutation_rate").ok()
    world.create("mutation-2")
