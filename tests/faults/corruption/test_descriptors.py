"""A node whose hard limit on open files is far below its segment count."""
import struct

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.harness import raw
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.requests import array, send_request, list_offsets_error, string

LIMIT, TOPICS, PARTITIONS = 256, 6, 50
FETCH = 1


def limit_descriptors(node):
    unlimited = node.command
    node.command = lambda: ["prlimit", f"--nofile={LIMIT}:{LIMIT}", *unlimited()]


def test_many_partitions(world):
    """Under `ulimit -n 256`, 300 partitions can be written and read, and the node can restart."""
    node = world.new_node()
    limit_descriptors(node)
    with node:
        node.start()
        servers = {"bootstrap.servers": node.bootstrap, "log_level": 0}
        admin, failed = AdminClient(servers), []
        producer = Producer(servers | {"acks": "all"})
        for topic in (f"t{n}" for n in range(TOPICS)):
            admin.create_topics([NewTopic(topic, PARTITIONS, 1)])[topic].result(TIMEOUT)
            for partition in range(PARTITIONS):
                producer.produce(topic, b"x", partition=partition, on_delivery=lambda e, m: e and failed.append(str(e)))
            equal(producer.flush(TIMEOUT), 0, "unacknowledged records")
        equal(failed, [], "rejected records")
        check("is offline" not in node.output(1000), f"a directory went offline:\n{node.output()}")

        node.kill()  # forces recovery of every log on startup
        node.start()
        consumer = Consumer(servers | {"group.id": "reader", "enable.auto.commit": False})
        consumer.assign([TopicPartition(f"t{n}", partition, 0) for n in range(TOPICS) for partition in range(PARTITIONS)])
        read = []
        eventually(lambda: read.extend(consumer.consume(100, 1)) or len(read) >= TOPICS * PARTITIONS, "every record is read")
        equal([m.error() for m in read if m.error()], [], "consumer errors")
        consumer.close()
        node.stop()


def test_one_fetch_of_more_partitions_than_descriptors(world):
    """A Fetch for more partitions than the node has file descriptors returns records for some partitions, and no
    errors.
    """
    node, count = world.new_node(), TOPICS * PARTITIONS
    limit_descriptors(node)
    world.node = node
    node.start()
    world.create("wide", count)
    for partition in range(count):
        equal(raw.produce(node.port, "wide", raw.batch(), partition).error, 0, "Produce error code")
    node.stop()  # so that no record is in memory
    node.start()
    eventually(lambda: not any(list_offsets_error(node.port, "wide", p, -1) for p in range(count)), "the node serves the topic")
    topic = string("wide") + array([struct.pack(">iqi", partition, 0, 1000) for partition in range(count)])
    response = send_request(node.port, FETCH, 4, struct.pack(">iiiib", -1, 0, 1, 1 << 20, 0) + array([topic]))
    position, results = 12 + len(string("wide")), set()
    while position < len(response):
        error, size = struct.unpack_from(">4xh20xi", response, position)
        results.add((error, size > 0))
        position += 30 + max(size, 0)
    equal(results, {(0, True), (0, False)}, "distinct (error code, has records) pairs")
