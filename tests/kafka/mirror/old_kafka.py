"""OldKafka: one broker of Apache Kafka 2.6, and its ZooKeeper. It has no topic ids, and Fetch ends at version 11."""
import contextlib

from confluent_kafka.admin import AdminClient

from tests.harness.application import JavaApplication
from tests.harness.checks import TIMEOUT, eventually
from tests.harness.reading import with_retries
from tests.harness.records import FAST_RECONNECT, create_topics
from tests.harness.requests import list_offsets_error, metadata_of

ARTIFACT = "org.apache.kafka:kafka_2.13:2.6.3"


class OldKafka:
    def __init__(self, world):
        """Starts both. They use the world's first two ports."""
        self.port, self.bootstrap = world.port, f"127.0.0.1:{world.port}"
        zookeeper = world.enter_context(JavaApplication(world.directory / "zookeeper", "org.apache.zookeeper.server.ZooKeeperServerMain", ARTIFACT))
        (zookeeper.directory / "zoo.cfg").write_text(f"clientPortAddress=127.0.0.1\nclientPort={self.port + 1}\ndataDir=data\nadmin.enableServer=false\n")
        zookeeper.start("./zoo.cfg")
        self.broker = world.enter_context(JavaApplication(world.directory / "kafka", "kafka.Kafka", ARTIFACT))
        self.data = self.broker.directory / "data"
        (self.broker.directory / "server.properties").write_text(f"""
            broker.id=1
            listeners=PLAINTEXT://{self.bootstrap}
            zookeeper.connect=127.0.0.1:{self.port + 1}
            zookeeper.connection.timeout.ms={TIMEOUT * 1000}
            log.dirs={self.data}
            auto.create.topics.enable=false
            group.initial.rebalance.delay.ms=0
            offsets.topic.num.partitions=1
            offsets.topic.replication.factor=1
            transaction.state.log.num.partitions=1
            transaction.state.log.replication.factor=1
            transaction.state.log.min.isr=1""")
        self.start()

    def start(self):
        def is_registered():
            with contextlib.suppress(OSError):
                return metadata_of(self.port).brokers

        self.broker.start("server.properties")
        self.broker.expect(is_registered, "the broker has started")

    def restart(self):
        self.broker.stop()
        self.start()

    def create(self, topic, config=None):
        with_retries(lambda: create_topics(self, topic, partitions=1, config=config))  # a deletion may not be complete yet
        eventually(lambda: not list_offsets_error(self.port, topic, 0, -1), f"the broker serves {topic}")

    def delete(self, topic):
        admin = AdminClient({"bootstrap.servers": self.bootstrap, **FAST_RECONNECT})
        admin.delete_topics([topic], operation_timeout=TIMEOUT)[topic].result(TIMEOUT)
