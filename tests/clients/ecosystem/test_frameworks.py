"""Application frameworks."""
import pathlib
import shutil

from tests.clients.ecosystem.catalog import program
from tests.clients.ecosystem.install import once, run
from tests.harness.apache_kafka import SMALL_JVM
from tests.harness.application import Application, JavaApplication
from tests.harness.checks import equal
from tests.harness.records import committed, create_topics, write

APPLICATIONS = pathlib.Path(__file__).resolve().parent / "applications"


@program("Spring Kafka", "4.2.0", "processing",
         "a listener with retry topics: a transient failure is retried, and a permanent failure is dead-lettered")
def test_spring_kafka(world):
    with world.start_node() as node, JavaApplication(world.directory / "orders", APPLICATIONS / "SpringOrders.java",
                                                     "org.springframework.boot:spring-boot-starter-kafka:4.2.0",
                                                     logger=()) as shop:  # Spring bundles its own logger
        create_topics(node, "orders", "taken", "given-up")
        write(node, "orders", ["pear", "late plum", "never fig", "apple"])
        shop.start(f"--spring.kafka.bootstrap-servers={node.bootstrap}")

        def values(topic):
            return sorted(value for _, value in committed(node, topic))

        shop.expect(lambda: len(values("taken")) >= 3 and values("given-up"), "each order is processed or dead-lettered")
        equal(values("taken"), ["apple", "late plum", "pear"], "the processed orders")
        equal([value.split(":")[0] for value in values("given-up")], ["never fig"], "the dead-lettered orders")
        equal(values("orders-dlt"), ["never fig"], "the dead-letter topic")
        equal(values("orders-retry-200"), ["late plum", "never fig"], "the first retry topic")


@program("Quarkus", "3.33.2", "processing",
         "a service forwards records between topics; failed records are dead-lettered")
def test_quarkus(world):
    def build(directory):
        shutil.copytree(APPLICATIONS / "quarkus", directory, dirs_exist_ok=True)
        run(["mvn", "-q", "-B", "package"], directory)

    service = once("quarkus-3.33.2", build) / "target" / "quarkus-app" / "quarkus-run.jar"
    with world.start_node() as node:
        create_topics(node, "orders", "taken", partitions=1)
        write(node, "orders", ["pear", "never fig", "apple"])
        properties = {"kafka.bootstrap.servers": node.bootstrap,
                      "mp.messaging.incoming.orders.auto.offset.reset": "earliest",
                      "mp.messaging.incoming.orders.failure-strategy": "dead-letter-queue"}
        command = ["java", *SMALL_JVM, *(f"-D{name}={value}" for name, value in properties.items()), "-jar", service]
        with Application(world.directory / "quarkus", "the service", command) as shop:
            shop.start()
            shop.expect(lambda: len(committed(node, "taken")) >= 2, "the orders are processed")
            equal([value for _, value in committed(node, "taken")], ["pear", "apple"], "the processed orders")
            shop.expect(lambda: [value for _, value in committed(node, "dead-letter-topic-orders")] == ["never fig"],
                        "the dead letter is written")
