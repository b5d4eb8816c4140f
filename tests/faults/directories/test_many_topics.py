"""A topic beyond what the memory or the inodes allow is refused with the reason, and the node goes on."""
import os

import pytest
from confluent_kafka import Producer

from tests.harness import many_topics, raw
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.command import moldau


def refusal(node, topics):
    return " ".join(set(many_topics.create(node.port, topics).values()))


def test_topics_beyond_the_memory_limit_are_refused(world):
    node = world.start_node(moldau_memory_limit_bytes=128 << 20)
    topics = many_topics.names(20_000)
    check("more partitions than its memory limit allows" in (message := refusal(node, topics)), message)
    created = topics[:10_000]
    many_topics.wait_until_usable([node.port], created)
    equal(many_topics.produce(node.port, created[::100], raw.batch()), {}, "errors")
    node.stop()
    node.start()
    many_topics.wait_until_usable([node.port], created)
    equal(many_topics.end_offsets(node.port, created), {name: int(n % 100 == 0) for n, name in enumerate(created)}, "the end offsets")
    many_topics.delete(node.port, created[:1000])
    equal(refusal(node, ["after-deleting"]), "", "the refusal")


def test_memory_is_named_when_too_many_partitions_are_in_use(world):
    world.node = world.start_node(moldau_memory_limit_bytes=64 << 20, moldau_shards=1, transaction_state_log_num_partitions=1)
    world.create("wide", 2000)
    producer = Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "wide", "transaction.timeout.ms": 900_000})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()  # keeps the partitions awake
    for partition in range(2000):
        producer.produce("wide", "x", partition=partition)
    world.callback(producer.purge)
    eventually(lambda: "in use at once" in world.node.http("/health"), "the health check names the memory")
    report = moldau(world, "doctor", code=10).stdout
    check("moldau.memory.limit.bytes" in report and "Disk error" not in report and "offline replica" not in report, report)


def test_topics_beyond_the_inodes_are_refused(world):
    volume = world.new_volume("few-inodes", 256)
    if volume.kind != "ext4":
        pytest.skip("needs a loop device")
    node = world.start_node(log_dirs=volume.path / "data", metadata_log_dir=world.directory / "metadata")
    equal(refusal(node, ["written", "empty"]), "", "the refusal")
    many_topics.until_done(["written"], lambda topics: many_topics.produce(node.port, topics, raw.batch()))

    fillers = [volume.path / f"filler-{n}" for n in range(os.statvfs(volume.path).f_favail - 100)]
    for file in fillers:
        file.touch()
    eventually(lambda: "no free inodes" in node.http("/health"), "the health check names the inodes")
    check("no free inodes" in (message := refusal(node, ["new"])), message)
    equal(many_topics.produce(node.port, ["written", "empty"], raw.batch()), {"empty": 56}, "errors (KAFKA_STORAGE_ERROR)")

    for file in fillers[:2000]:
        file.unlink()
    eventually(lambda: not refusal(node, ["new"]), "the topic is created")
    eventually(lambda: not many_topics.produce(node.port, ["empty"], raw.batch()), "the first record is accepted")
    equal(many_topics.end_offsets(node.port, ["written", "empty"]), {"written": 2, "empty": 1}, "the end offsets")
