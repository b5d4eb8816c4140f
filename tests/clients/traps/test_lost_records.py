"""Traps that lose records or leave them unread, and the one that Moldau closes: added partitions."""
import contextlib
import threading
import time

import confluent_kafka
import pytest

from tests.clients.traps.libraries import Library, expect, for_each
from tests.clients.traps.table import affected
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.command import as_json, moldau
from tests.harness.dev_cluster import DevCluster
from tests.harness.transactions import Transactions

pytestmark = pytest.mark.qualify("installing eight libraries takes minutes")


def committed(world, group):
    return [partition["committed"] for partition in as_json(world, f"group describe {group}")["partitions"]]


@contextlib.contextmanager
def writing_ready(world, topics):
    """Keeps writing "ready" to partition 0, so that a group which begins at the end gets a record."""
    producer, done = confluent_kafka.Producer({"bootstrap.servers": world.bootstrap}), threading.Event()

    def write():
        while not done.wait(0.2):
            for topic in topics:
                producer.produce(topic, "ready", partition=0)
        producer.flush(TIMEOUT)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        done.set()
        writer.join()


@pytest.mark.moldau_only("Apache Kafka skips these records")
def test_added_partitions(world, libraries):
    """Nine clients that begin at the latest offset read what an added partition received before they knew of it."""
    world.start(libraries, {"group.initial.rebalance.delay.ms": "0"})
    world.create("java")
    topics = [library.topic for library in libraries.values()] + ["java"]

    def follow_with_java():
        return world.tool("kafka-console-consumer", "--topic", "java", "--group", "java", "--max-messages", "1").ok()

    with writing_ready(world, topics):
        for_each(libraries, lambda library: library.run("follow", "ready"))
        follow_with_java()
    moldau(world, "group seek java --to-latest")
    for topic in topics:
        moldau(world, f"topic alter {topic} --partitions 2")
        moldau(world, f"produce {topic} -p 1", "early\n")
    world.node.kill()
    world.node.start()
    for_each(libraries, lambda library: library.run("follow", "early"))
    check("early" in follow_with_java(), "the Java consumer reads the added partition")


def test_unnoticed_partitions(world, libraries):
    """These two have no interval at which they look, so waiting longer would not help them."""
    world.start(libraries, {"group.initial.rebalance.delay.ms": "0"})
    blind = {name: libraries[name] for name in affected("unassigned partitions")}
    for library in blind.values():
        library.request("follow", "early")
        eventually(lambda: '"Stable"' in world.moldau("group", "describe", library.topic, "--json", exit_codes=(0, 1)), "the group is stable")
    with writing_ready(world, [library.topic for library in blind.values()]):
        for library in blind.values():
            eventually(lambda: committed(world, library.topic) != [None], "the group has committed")
    for library in blind.values():
        moldau(world, f"topic alter {library.topic} --partitions 2")
        moldau(world, f"produce {library.topic} -p 1", "early\n")
    time.sleep(330)  # most clients refresh their metadata every 5 minutes
    expect("unassigned partitions", {name: library.response(0) is None for name, library in blind.items()})
    if world.target == "moldau":
        equal(sorted(f["group"] for f in world.findings() if f["pitfall"] == "unassigned partitions"),
              sorted(library.topic for library in blind.values()), "the groups that the doctor names")


def test_commit_on_close(world):
    world.start({}, {"group.initial.rebalance.delay.ms": "0"})
    world.create("orders")
    transactions = Transactions(world.bootstrap, "shop")
    for _ in range(4):
        transactions.commit("orders", *["order"] * 25)

    def offset_after_ten(group, stores_by_hand):
        consumer = confluent_kafka.Consumer({"bootstrap.servers": world.bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                                             "enable.auto.offset.store": not stores_by_hand})
        consumer.subscribe(["orders"])
        for _ in range(10):
            message = consumer.poll(TIMEOUT)
            if stores_by_hand:
                consumer.store_offsets(message)
        named = [f["group"] for f in world.findings() if f["pitfall"] == "commit on close"]
        check(world.target == "kafka" or group in named, f"the doctor names {group}: {named}")
        consumer.close()
        return committed(world, group)[0]

    expect("commit on close", {"confluent-kafka": offset_after_ten("careless", False) > 100})
    equal(offset_after_ten("careful", True), 10, "the offset with the remedy")


@pytest.mark.moldau_only("needs the faults of moldau dev")
def test_loss_after_a_leader_move(world):
    world.start({})
    with DevCluster("--nodes", "3", "--topic", "orders:2") as cluster:
        cluster.fault("move-leader orders:0 --to 1")
        cluster.fault("move-leader orders:1 --to 2")
        kafkajs, settings = Library(world, "KafkaJS"), {"bootstrap": cluster.bootstrap.split(",")[0], "topic": "orders", "client_id": "shop"}
        kafkajs.run("spread", "before", **settings)
        cluster.fault("move-leader orders:1 --to 1")
        cluster.fault("delay Produce 1s --node 2")  # so that the new leader responds first
        kafkajs.run("spread", "after", **settings)
        expect("loss after a leader move", {"KafkaJS": moldau(cluster, "consume orders:1 -e").stdout == "before\n"})
        check("loss after a leader move" in [f["pitfall"] for f in world.findings(bootstrap=cluster.bootstrap)], "the doctor names it")
        moldau(cluster, "topic create crowded -p 12")
        cluster.fault("move-leader crowded --to 1")
        warning = moldau(cluster, "cluster balance --dry-run --sample 0s").stderr
        check("KafkaJS" in warning and '"shop"' in warning, f"cluster balance warns: {warning}")


def test_commit_on_fetch(world, libraries):
    world.start(libraries)
    library, = (libraries[name] for name in affected("commit on fetch"))
    moldau(world, f"produce {library.topic}", "first\nsecond\nthird\n")
    equal(library.run("peek"), ["first"], "what the application has seen")
    eventually(lambda: committed(world, library.topic) == [3], "all three records are committed")


def test_send_after_a_rejection(world, libraries):
    world.start({})
    for library in libraries.values():
        world.create(library.topic, max_message_bytes=1000)

    def fails_afterwards(library):
        library.run("send", "first")
        check(library.error_of("send", "x" * 2000), f"{library.name} reports the rejection")
        return library.error_of("send", "small") is not None

    expect("rejected records", for_each(libraries, fails_afterwards))
    if world.target == "moldau":
        equal(sorted(f["topic"] for f in world.findings() if "MESSAGE_TOO_LARGE" in f["summary"]),
              sorted(library.topic for library in libraries.values()), "the topics that the doctor names")


def test_expired_timestamps(world):
    world.start({}, {"log.retention.check.interval.ms": "200", "log.initial.task.delay.ms": "0"})
    world.create("events")
    world.create("kept", message_timestamp_type="LogAppendTime")
    producer = confluent_kafka.Producer({"bootstrap.servers": world.bootstrap})
    for topic in ("kept", "events"):
        producer.produce(topic, "old", timestamp=int(time.time() * 1000) - 30 * 86_400_000)
        producer.flush(TIMEOUT)
    equal(affected("expired timestamps"), {"confluent-kafka"}, "the client of this test")
    eventually(lambda: as_json(world, "topic describe events")["partitions"][0]["start_offset"] == 1, "the record is deleted")
    equal(moldau(world, "consume kept -e").stdout, "old\n", "the record with the remedy")
