"""Quotas, set with Kafka's tools, and what they do to clients."""
import re
import time

from harness.runner import case, check

RATE = 1_000_000
BURST = 10 * RATE  # what a client that was silent may use at once
SECONDS = 4  # how long a client is measured after that
RECORD = 10_000


@case("quotas: kafka-configs sets, lists and removes those of users, clients and addresses")
def tools(world):
    user, every_user = ("--entity-type", "users", "--entity-name", "ann"), ("--entity-type", "users", "--entity-default")
    client, every_client = ("--entity-type", "clients", "--entity-name", "app"), ("--entity-type", "clients", "--entity-default")
    ip, every_ip = ("--entity-type", "ips", "--entity-name", "10.0.0.9"), ("--entity-type", "ips", "--entity-default")
    with world.transcript("quotas") as t:
        for entity, quotas in ((user, "producer_byte_rate=1000000"), (every_user, "consumer_byte_rate=2000000"),
                               (client, "controller_mutation_rate=0.5"), (every_client, "request_percentage=50.5"),
                               ((*user, *client), "producer_byte_rate=7"), ((*user, *every_client), "producer_byte_rate=8"),
                               (ip, "connection_creation_rate=100"), (every_ip, "connection_creation_rate=1000")):
            t.run("kafka-configs", "--alter", *entity, "--add-config", quotas)
        for entity in (client, every_client, ip, every_ip):
            t.run("kafka-configs", "--describe", *entity)
        t.run("kafka-configs", "--describe", "--entity-type", "users", ordered=False)
        t.run("kafka-configs", "--describe", "--entity-type", "users", "--entity-type", "clients", ordered=False)
        t.run("kafka-configs", "--alter", *user, "--add-config", "producer_byte_rate=0", keep="Quota")
        t.run("kafka-configs", "--alter", *user, "--add-config", "producer_byte_rate=1.5", keep="fraction")
        for entity, key in ((user, "producer_byte_rate"), (every_user, "consumer_byte_rate"),
                            (client, "controller_mutation_rate"), (every_client, "request_percentage"),
                            ((*user, *client), "producer_byte_rate"), ((*user, *every_client), "producer_byte_rate"),
                            (ip, "connection_creation_rate"), (every_ip, "connection_creation_rate")):
            t.run("kafka-configs", "--alter", *entity, "--delete-config", key)
        for kind in ("users", "clients", "ips"):
            t.run("kafka-configs", "--describe", "--entity-type", kind)


def check_rate(world, client_id, key, work):
    """Limits a client. `work` moves so many records, and returns the rate in bytes a second after the burst."""
    entity = ("--entity-type", "clients", "--entity-name", client_id)
    world.tool("kafka-configs", "--alter", *entity, "--add-config", f"{key}={RATE}").ok()
    rate = work((BURST + SECONDS * RATE) // RECORD)
    world.tool("kafka-configs", "--alter", *entity, "--delete-config", key).ok()
    check(0.9 * RATE < rate < 1.1 * RATE, f"{client_id} moved {rate:,.0f} bytes a second, and its quota is {RATE:,}")


@case("quotas: a producer and a consumer get their rate")
def rates(world):
    from confluent_kafka import Consumer, TopicPartition
    if world.node.target == "kafka":
        return  # it lets nobody go on before its samples of the burst are old
    world.create("limited")

    def produce(count):
        said = world.tools.run("kafka-producer-perf-test", "--topic", "limited", "--num-records", count, "--record-size", RECORD, "--throughput",
                               -1, "--bootstrap-server", world.bootstrap, "--command-property", "client.id=limited-java").ok()
        seconds = count / float(re.findall(r"([\d.]+) records/sec", said)[-1])
        return SECONDS * RATE / seconds

    def consume(count):
        consumer = Consumer({"bootstrap.servers": world.bootstrap, "client.id": "limited-c", "group.id": "limited",
                             "fetch.message.max.bytes": 205_000})
        consumer.assign([TopicPartition("limited", 0, 0)])
        times = []
        while len(times) < count:
            message = consumer.poll(10)
            check(message is not None and not message.error(), f"after {len(times)} records: {message and message.error()}")
            times.append(time.monotonic())
        consumer.close()
        pauses = [i for i in range(1, count) if times[i] - times[i - 1] > 0.05 and i * RECORD > 0.9 * BURST]
        return (pauses[-1] - pauses[0]) * RECORD / (times[pauses[-1]] - times[pauses[0]])

    check_rate(world, "limited-java", "producer_byte_rate", produce)
    check_rate(world, "limited-c", "consumer_byte_rate", consume)


@case("quotas: who has created too many partitions is refused for a while")
def mutations(world):
    entity = ("--entity-type", "users", "--entity-default")
    world.tool("kafka-configs", "--alter", *entity, "--add-config", "controller_mutation_rate=1").ok()
    world.create("mutation-1", 13)  # eleven may come at once
    answer = world.tool("kafka-topics", "--create", "--topic", "mutation-2")
    check("throttling quota has been exceeded" in answer.out + answer.err, f"the second topic: {answer.out}{answer.err}")
    time.sleep(2.5)
    world.create("mutation-2")
    world.tool("kafka-configs", "--alter", *entity, "--delete-config", "controller_mutation_rate").ok()
    for topic in ("mutation-1", "mutation-2"):
        world.tool("kafka-topics", "--delete", "--topic", topic).ok()
