"""Consumer protocol (KIP-848) groups: real consumers, mixed groups with classic members, and tool output."""
import re
import threading

from confluent_kafka import Consumer

from tests.harness.checks import TIMEOUT, equal, eventually
from tests.harness.clients import Record

PARTITIONS = 4


class Member:
    """A librdkafka consumer that polls in its own thread."""

    def __init__(self, world, group, topic, name, protocol="consumer"):
        config = {"bootstrap.servers": world.bootstrap, "group.id": group, "client.id": name, "group.protocol": protocol,
                  "auto.offset.reset": "earliest", "log_level": 0}
        if protocol == "classic":
            config |= {"session.timeout.ms": 10_000, "heartbeat.interval.ms": 500, "partition.assignment.strategy": "cooperative-sticky"}
        self.consumer = Consumer(config)
        self.owned = set()
        self.consumer.subscribe([topic], on_assign=lambda _, added: self.owned.update(tp.partition for tp in added),
                                on_revoke=lambda _, revoked: self.owned.difference_update(tp.partition for tp in revoked))
        self.values, self.errors, self.stopping = [], [], threading.Event()
        self.thread = threading.Thread(target=self.poll, daemon=True)
        self.thread.start()

    def poll(self):
        while not self.stopping.is_set():
            message = self.consumer.poll(0.1)
            if message is not None:
                (self.errors if message.error() else self.values).append(message.error() or message.value())
        self.consumer.close()

    def leave(self):
        self.stopping.set()
        self.thread.join(TIMEOUT)


def fill(world, topic):
    world.create(topic, PARTITIONS)
    values = [f"{i}".encode() for i in range(40)]
    world.client("librdkafka").produce(world.bootstrap, topic, [Record(None, value, partition=i % PARTITIONS) for i, value in enumerate(values)])
    return values


def is_fully_assigned(*members):
    owned = [set(member.owned) for member in members]
    return sorted(partition for assignment in owned for partition in assignment) == list(range(PARTITIONS)) and all(owned)


def test_two_members(world):
    """Members of the new protocol share a topic, and Kafka's tools show them."""
    values = fill(world, "shared")
    members = [Member(world, "new-group", "shared", "one")]
    eventually(lambda: is_fully_assigned(*members), "the first member owns every partition")
    members.append(Member(world, "new-group", "shared", "two"))
    eventually(lambda: is_fully_assigned(*members), "the members share the partitions")
    eventually(lambda: sum(len(member.values) for member in members) >= len(values), "the records are read")
    with world.transcript("consumer_groups") as t:
        group = ("--group", "new-group")
        t.run("kafka-consumer-groups", "--describe", *group, "--state")
        before = len(t.lines)
        t.run("kafka-consumer-groups", "--describe", *group, "--members", "--verbose")
        t.lines[before:] = sorted(re.sub(r"(?<=^new-group )\S+(?= /127)", "MEMBER", line) for line in t.lines[before:])
        t.run("kafka-groups", "--list", keep="new-group")
        t.run("kafka-consumer-groups", "--delete", *group)
        for member in members:
            member.leave()
            equal(member.errors, [], "the member's errors")
        t.run("kafka-consumer-groups", "--describe", *group, "--state")
        t.run("kafka-consumer-groups", "--describe", *group)
        t.run("kafka-consumer-groups", "--delete", *group)
    equal(sorted(sum((member.values for member in members), [])), sorted(values), "the records consumed by all members")


def test_migration(world):
    """A group migrates to the consumer protocol and back while consuming."""
    values = fill(world, "migrating")
    old = Member(world, "migrating-group", "migrating", "old", protocol="classic")
    eventually(lambda: is_fully_assigned(old), "the classic member owns every partition")
    new = Member(world, "migrating-group", "migrating", "new")
    eventually(lambda: is_fully_assigned(old, new), "members of both protocols share the partitions")
    new.leave()
    eventually(lambda: is_fully_assigned(old), "the classic member has the partitions back")
    eventually(lambda: set(old.values + new.values) == set(values), "the members have consumed all records")
    old.leave()
    equal(old.errors + new.errors, [], "the members' errors")
