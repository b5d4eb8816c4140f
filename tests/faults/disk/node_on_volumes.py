"""A node with each log directory on its own volume, and helpers that write to it and read from it."""

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from tests.harness.checks import TIMEOUT
from tests.harness.records import commit


class NodeOnVolumes:
    def __init__(self, world, name, volumes=1, size_mb=96, properties=None):
        directory = world.directory / name
        self.volumes = [world.new_volume(f"disk{i}", size_mb, directory) for i in range(volumes)]
        self.node = world.new_node({
            "log.dirs": ",".join(str(v.path / "data") for v in self.volumes), "log.segment.bytes": "1048576",
            "offsets.topic.num.partitions": "4", **(properties or {})}, directory=directory)

    def __enter__(self):
        self.node.start()
        return self

    def __exit__(self, *unused):
        self.node.kill()

    def create(self, topic, partitions, **config):
        admin = AdminClient({"bootstrap.servers": self.node.bootstrap, "log_level": 0})
        admin.create_topics([NewTopic(topic, partitions, 1, config={k.replace("_", "."): str(v) for k, v in config.items()})])[topic].result(TIMEOUT)

    def leaders(self, topic):
        """Returns partition -> leader id, or -1 for none."""
        admin = AdminClient({"bootstrap.servers": self.node.bootstrap, "log_level": 0})
        return {p: m.leader for p, m in admin.list_topics(topic, timeout=TIMEOUT).topics[topic].partitions.items()}

    def produce_once(self, topic, partition, value=b"x" * 1000, timeout_ms=TIMEOUT * 1000):
        """Sends one record without retries. Returns (offset, None) or (None, name of the error)."""
        results = []
        producer = Producer({"bootstrap.servers": self.node.bootstrap, "acks": "all", "retries": 0, "message.timeout.ms": timeout_ms,
                             "log_level": 0})
        producer.produce(topic, value, partition=partition, on_delivery=lambda error, message: results.append((error, message)))
        producer.flush(2 * TIMEOUT)
        error, message = results[0]
        return (None, error.name()) if error else (message.offset(), None)

    def is_rejected(self, topic, partition):
        """True if a record is not acknowledged within a short timeout. Meant for leaderless partitions, where the
        producer blocks.
        """
        return self.produce_once(topic, partition, timeout_ms=2000)[1] is not None

    def read_values(self, topic, partition):
        """Returns all values of the partition."""
        consumer = Consumer({"bootstrap.servers": self.node.bootstrap, "group.id": "reader", "enable.auto.commit": False, "log_level": 0,
                             "enable.partition.eof": True})
        consumer.assign([TopicPartition(topic, partition, 0)])
        values = []
        while True:
            message = consumer.poll(TIMEOUT)
            if message is None:
                raise AssertionError(f"timed out reading {topic}-{partition} after {len(values)} records")
            if message.error():
                if message.error().name() == "_PARTITION_EOF":
                    consumer.close()
                    return values
                raise AssertionError(f"{topic}-{partition}: {message.error()}")
            values.append(message.value())

    def commit(self, group, topic, offset):
        """Commits an offset for partition 0. Returns the committed offset, or the name of the error."""
        consumer = Consumer({"bootstrap.servers": self.node.bootstrap, "group.id": group, "log_level": 0})
        try:
            commit(consumer, [TopicPartition(topic, 0, offset)], retried=[KafkaError.COORDINATOR_LOAD_IN_PROGRESS])
            return consumer.committed([TopicPartition(topic, 0)], timeout=TIMEOUT)[0].offset
        except KafkaException as error:
            return error.args[0].name()
        finally:
            consumer.close()
