"""Consumer groups: partition assignment when members join, crash, stall and rejoin."""
import contextlib
import json
import time

import pytest
from confluent_kafka import Consumer, TopicPartition

from tests.harness.checks import TIMEOUT, equal, eventually
from tests.harness.clients import Record
from tests.harness.members import Member
from tests.harness.records import commit

pytestmark = pytest.mark.parametrize("shards", [1, 4])


def write(world, topic, count, partitions):
    world.client("librdkafka").produce(world.bootstrap, topic, [Record(None, str(i).encode(), partition=i % partitions) for i in range(count)])


def owners(members):
    return [m.owned() for m in members]


def is_stable(members, partitions):
    """True if each partition has exactly one owner."""
    owned = sum(owners(members), [])
    return sorted(owned) == list(range(partitions))


def test_fourth_takes_over(world):
    """Three consumers on three partitions, and a fourth takes over when one dies."""
    world.create("three", 3)
    write(world, "three", 30, 3)
    with contextlib.ExitStack() as stack:
        members = [stack.enter_context(Member(world, "three", "three-group", commit="after")) for _ in range(3)]
        eventually(lambda: is_stable(members, 3) and all(len(o) == 1 for o in owners(members)), "each of the three members owns one partition")
        eventually(lambda: sum(len(m.events_of("committed")) for m in members) >= 30, "the 30 records are committed")
        spare = stack.enter_context(Member(world, "three", "three-group", commit="after"))
        all_members = [*members, spare]
        eventually(lambda: spare.events_of("assigned") and is_stable(all_members, 3), "the fourth member joined")
        victim = next(m for m in all_members if m.owned())
        idle = next(m for m in all_members if not m.owned())
        victim.kill()
        survivors = [m for m in all_members if m is not victim]
        eventually(lambda: is_stable(survivors, 3) and idle.owned(), "the idle member took over")
        write(world, "three", 30, 3)
        eventually(lambda: len(set().union(*(m.records() for m in all_members))) == 60, "all 60 records were read")
        duplicates = [r for i, m in enumerate(all_members) for r in m.records() if any(r in o.records() for o in all_members[:i])]
        equal(duplicates, [], "committed records that two members consumed")


def test_cooperative_java(world):
    """Cooperative members (Java) keep all partitions that need not move."""
    cooperative = {"partition.assignment.strategy": "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"}
    steps = run_script(world, "coop-java", 6, cooperative)
    equal(steps[0]["owned"], {"a": [0, 1, 2, 3, 4, 5]}, "the assignment with only member a")
    equal(len(steps[1]["taken"]["a"]), 3, f"partitions that a lost when b joined: {steps[1]}")
    equal(sorted(len(t) for t in steps[2]["taken"].values()), [0, 1, 1], f"partitions that moved when c joined: {steps[2]}")
    equal(sum(len(t) for t in steps[3]["taken"].values()), 0, f"partitions that the others lost when b left: {steps[3]}")


def test_eager_java(world):
    """Eager members (Java: range, round robin, sticky) share all partitions after each change."""
    for assignor in ("Range", "RoundRobin", "Sticky"):
        strategy = {"partition.assignment.strategy": f"org.apache.kafka.clients.consumer.{assignor}Assignor"}
        steps = run_script(world, f"eager-{assignor.lower()}", 4, strategy, [{"join": "a"}, {"join": "b"}, {"leave": "a"}])
        equal([sorted(len(o) for o in s["owned"].values()) for s in steps], [[4], [2, 2], [4]], f"{assignor}: {steps}")


def run_script(world, topic, partitions, settings, steps=({"join": "a"}, {"join": "b"}, {"join": "c"}, {"leave": "b"})):
    world.create(topic, partitions)
    options = {"bootstrap": world.bootstrap, "topic": topic, "group": topic, "partitions": partitions, "steps": list(steps),
               "settings": {"heartbeat.interval.ms": "300", **settings}}
    return [json.loads(line) for line in world.tools.run("JavaGroup", json.dumps(options)).ok().splitlines()]


def test_cooperative_librdkafka(world):
    """Cooperative members (librdkafka) keep all partitions that need not move."""
    world.create("coop-rd", 6)
    settings = {"partition.assignment.strategy": "cooperative-sticky"}
    with contextlib.ExitStack() as stack:
        first = stack.enter_context(Member(world, "coop-rd", "coop-rd", **settings))
        eventually(lambda: is_stable([first], 6), "the first member owns all partitions")
        second = stack.enter_context(Member(world, "coop-rd", "coop-rd", **settings))
        eventually(lambda: is_stable([first, second], 6) and len(second.owned()) == 3, "both members own partitions")
        revoked = sum(first.events_of("revoked"), [])
        equal(len(revoked), 3, f"partitions revoked from the first member: {first.events}")
        equal(sorted(revoked), second.owned(), "the second member owns the revoked partitions")


def test_static_member(world):
    """A static member that rejoins within its session timeout gets its partitions back without a rebalance
    (KIP-345).
    """
    world.create("static", 4)
    with contextlib.ExitStack() as stack:
        one = stack.enter_context(Member(world, "static", "static", group_instance_id="one", session_timeout_ms=TIMEOUT * 1000))
        eventually(lambda: is_stable([one], 4), "the first member owns all partitions")
        two = stack.enter_context(Member(world, "static", "static", group_instance_id="two", session_timeout_ms=TIMEOUT * 1000))
        eventually(lambda: is_stable([one, two], 4) and len(two.owned()) == 2, "both members own partitions")
        owned, events = two.owned(), len(one.events)
        two.kill()
        rejoined = stack.enter_context(Member(world, "static", "static", group_instance_id="two", session_timeout_ms=TIMEOUT * 1000))
        eventually(lambda: rejoined.owned() == owned, "the member owns its old partitions")
        time.sleep(1)
        equal(one.events[events:], [], "events of the other member")


def test_static_fencing(world):
    """A second member with the same group.instance.id fences the first."""
    world.create("fenced", 2)
    with contextlib.ExitStack() as stack:
        first = stack.enter_context(Member(world, "fenced", "fenced", group_instance_id="same"))
        eventually(lambda: is_stable([first], 2), "the first member owns both partitions")
        second = stack.enter_context(Member(world, "fenced", "fenced", group_instance_id="same"))
        eventually(lambda: is_stable([second], 2), "the second member owns both partitions")
        eventually(lambda: "_FATAL" in first.events_of("error") or first.process.poll() is not None, f"the first member is fenced: {first.events}")


def test_stalled_member(world):
    """A member that stalls longer than max.poll.interval.ms loses its partitions to the others."""
    world.create("stall", 2)
    write(world, "stall", 4, 2)
    with contextlib.ExitStack() as stack:
        # librdkafka leaves the group if the application does not poll in time.
        slow = stack.enter_context(Member(world, "stall", "stall", stall_seconds=300, max_poll_interval_ms=6000))
        eventually(lambda: slow.records(), "the slow member consumes")
        fast = stack.enter_context(Member(world, "stall", "stall", commit="after"))
        eventually(lambda: fast.owned() == [0, 1], "the fast member owns both partitions")
        eventually(lambda: len(fast.records()) == 4, "the fast member consumed all records")


def test_fifty_groups(world):
    """Fifty groups keep separate offsets."""
    world.create("fifty", 2)
    write(world, "fifty", 200, 2)
    for i in range(50):
        consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": f"fifty-{i:02}"})
        commit(consumer, [TopicPartition("fifty", 0, i), TopicPartition("fifty", 1, 100 - i)])
        consumer.close()
    with world.transcript("groups_fifty") as t:
        t.run("kafka-consumer-groups", "--describe", "--all-groups", "--offsets", ordered=False, keep="^fifty-")
        t.run("kafka-consumer-groups", "--list", ordered=False, keep="^fifty-")


def test_topic_grows(world):
    """Records in newly added partitions are consumed."""
    world.create("grows", 1)
    write(world, "grows", 5, 1)
    with Member(world, "grows", "grows", topic_metadata_refresh_interval_ms=1000) as member:
        eventually(lambda: len(member.records()) == 5, "the first five records are consumed")
        world.tool("kafka-topics", "--alter", "--topic", "grows", "--partitions", "3").ok()
        write(world, "grows", 9, 3)
        eventually(lambda: len(set(member.records())) == 14, "records in the new partitions are consumed too")


def test_describe_active_group(world):
    """kafka-consumer-groups shows members, state and lag of an active group as for Apache Kafka."""
    world.create("alive", 2)
    write(world, "alive", 10, 2)
    with Member(world, "alive", "alive", commit="after", client_id="watched") as member:
        eventually(lambda: len(member.events_of("committed")) == 10, "all records are committed")
        with world.transcript("groups_alive") as t:
            t.run("kafka-consumer-groups", "--describe", "--group", "alive")
            t.run("kafka-consumer-groups", "--describe", "--group", "alive", "--members", "--verbose")
            t.run("kafka-consumer-groups", "--describe", "--group", "alive", "--state")
            t.run("kafka-consumer-groups", "--list", "--state", keep="^alive |GROUP")
            t.run("kafka-consumer-groups", "--reset-offsets", "--group", "alive", "--topic", "alive", "--to-earliest", "--execute")
            t.run("kafka-consumer-groups", "--delete", "--group", "alive")
            t.run("kafka-consumer-groups", "--delete-offsets", "--group", "alive", "--topic", "alive")
