"""Clients report their own metrics (KIP-714), and /metrics shows them."""
import pytest
from confluent_kafka import Producer

from tests.default.test_http import sample, scrape
from tests.harness.checks import check, eventually

SENT = "kafka_client_producer_record_send_total"


def subscribe(world, name, client_id):
    world.tool("kafka-client-metrics", "--alter", "--name", name, "--metrics", "*", "--interval", "500",
               "--match", f"client_id={client_id}").ok()


@pytest.mark.moldau_only("Apache Kafka has no HTTP port")
def test_java(world):
    """Metrics pushed by the Java producer."""
    world.create("reported")
    subscribe(world, "java", "java-reporter")
    output = world.tool("kafka-client-metrics", "--describe", "--name", "java").ok()
    check("interval.ms=500" in output, output)
    world.tools.run("kafka-producer-perf-test", "--topic", "reported", "--num-records", "40", "--record-size", "10", "--throughput", "10",
                    "--bootstrap-server", world.bootstrap, "--command-property", "client.id=java-reporter").ok()
    # Records sent after the client's last push are not counted.
    sent = sample(scrape(world), SENT, client_id="java-reporter")
    check(0 < sent <= 40, f"{sent} records reported")
    check(any(name == SENT and dict(labels).get("client_instance_id") for name, labels in scrape(world)), "the client's instance id is a label")


@pytest.mark.moldau_only("Apache Kafka has no HTTP port")
def test_librdkafka(world):
    """Metrics pushed by the librdkafka producer."""
    world.create("reported-by-c")
    subscribe(world, "c", "c-reporter")
    producer = Producer({"bootstrap.servers": world.bootstrap, "client.id": "c-reporter", "enable.metrics.push": True})

    def has_reported():
        producer.produce("reported-by-c", b"v")
        producer.poll(0.1)
        return any(name.startswith("kafka_client_producer_") and dict(labels)["client_id"] == "c-reporter" for name, labels in scrape(world))
    eventually(has_reported, "librdkafka has reported its metrics")
