"""A node under a hard limit of open files that is far below the number of its segments."""
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.harness.checks import TIMEOUT, check, equal, eventually

LIMIT, TOPICS, PARTITIONS = 256, 6, 50


def test_many_partitions(world):
    """300 partitions under `ulimit -n 256` are written and read, and the node starts again."""
    node = world.new_node()
    unlimited = node.command
    node.command = lambda: ["prlimit", f"--nofile={LIMIT}:{LIMIT}", *unlimited()]
    with node:
        node.start()
        servers = {"bootstrap.servers": node.bootstrap, "log_level": 0}
        admin, failed = AdminClient(servers), []
        producer = Producer(servers | {"acks": "all"})
        for topic in (f"t{n}" for n in range(TOPICS)):
            admin.create_topics([NewTopic(topic, PARTITIONS, 1)])[topic].result(TIMEOUT)
            for partition in range(PARTITIONS):
                producer.produce(topic, b"x", partition=partition, on_delivery=lambda e, m: e and failed.append(str(e)))
            equal(producer.flush(TIMEOUT), 0, "records without an answer")
        equal(failed, [], "records that were not taken")
        check("is offline" not in node.said(1000), f"a directory went offline:\n{node.said()}")

        node.kill()  # a start that has to look into every log
        node.start()
        consumer = Consumer(servers | {"group.id": "reader", "enable.auto.commit": False})
        consumer.assign([TopicPartition(f"t{n}", partition, 0) for n in range(TOPICS) for partition in range(PARTITIONS)])
        read = []
        eventually(lambda: read.extend(consumer.consume(100, 1)) or len(read) >= TOPICS * PARTITIONS, "every record is read")
        equal([m.error() for m in read if m.error()], [], "errors of the reader")
        consumer.close()
        node.stop()
