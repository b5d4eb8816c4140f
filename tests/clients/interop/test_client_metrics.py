"""Clients report their own metrics (KIP-714), and /metrics shows them."""
from harness.runner import case, check, eventually
from interop.cases.http import of, scrape

SENT = "kafka_client_producer_record_send_total"


def subscribe(world, name, client_id):
    world.tool("kafka-client-metrics", "--alter", "--name", name, "--metrics", "*", "--interval", "500",
               "--match", f"client_id={client_id}").ok()


@case("client metrics: what Java's producer reports")
def java(world):
    if world.node.target == "kafka":
        return
    world.create("reported")
    subscribe(world, "java", "java-reporter")
    said = world.tool("kafka-client-metrics", "--describe", "--name", "java").ok()
    check("interval.ms=500" in said, said)
    world.tools.run("kafka-producer-perf-test", "--topic", "reported", "--num-records", "40", "--record-size", "10", "--throughput", "10",
                    "--bootstrap-server", world.bootstrap, "--command-property", "client.id=java-reporter").ok()
    # The client has reported about eight times; what it sent after the last report is missing.
    sent = of(scrape(world), SENT, client_id="java-reporter")
    check(20 <= sent <= 40, f"{sent} records reported")
    check(any(name == SENT and dict(labels).get("client_instance_id") for name, labels in scrape(world)), "the client's instance id is a label")


@case("client metrics: what librdkafka's producer reports")
def librdkafka(world):
    from confluent_kafka import Producer
    if world.node.target == "kafka":
        return
    world.create("reported-by-c")
    subscribe(world, "c", "c-reporter")
    producer = Producer({"bootstrap.servers": world.bootstrap, "client.id": "c-reporter", "enable.metrics.push": True})

    def has_reported():
        producer.produce("reported-by-c", b"v")
        producer.poll(0.1)
        return any(name.startswith("kafka_client_producer_") and dict(labels)["client_id"] == "c-reporter" for name, labels in scrape(world))
    eventually(has_reported, "librdkafka has reported its metrics")
