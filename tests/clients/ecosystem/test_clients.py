"""Clients in several languages. Each produces keyed records, consumes them in a consumer group, and commits offsets.

The chosen partitions form the key-to-partition table in docs/compatibility.md.
"""
import subprocess
import sys

from tests.clients.ecosystem import install
from tests.clients.ecosystem.catalog import KEYS, not_tried, program
from tests.clients.ecosystem.committed_offsets import offsets
from tests.harness import apache_kafka, clients
from tests.harness.checks import TIMEOUT, equal
from tests.harness.clients import Record
from tests.harness.node import moldau_binary
from tests.harness.records import create_topics

TRIED = "produces keyed records, consumes them in a group, and commits offsets"
PARTITIONS = 12

# Some clients ignore keys and use round-robin; others pick a random but sticky partition for an empty key. To detect
# both, each producer writes each key twice, and there are several producers.
PRODUCERS = 4


def positions(records):
    return sorted((r.partition, r.offset, r.content()) for r in records)


def partitions_of_keys(records):
    """Returns the partition of each of KEYS, or None if a key's records span several partitions."""
    key_partitions = {key: {r.partition for r in records if r.key == key.encode()} for key in KEYS}
    return [key_partitions[key].pop() if len(key_partitions[key]) == 1 else None for key in KEYS]


def round_trip(world, client):
    """Produces, consumes and commits with a client. Returns the partitions of KEYS."""
    batch = [Record(key.encode(), f"{key} {number}".encode()) for number in range(2) for key in KEYS]
    sent = batch * PRODUCERS
    with world.start_node() as node:
        create_topics(node, "orders", partitions=PARTITIONS)
        for _ in range(PRODUCERS):
            client.produce(node.bootstrap, "orders", batch)
        stored = clients.Librdkafka().consume(node.bootstrap, "orders", len(sent))
        equal(sorted(r.content() for r in stored), sorted(r.content() for r in sent), "the records in the topic")
        read = client.consume(node.bootstrap, "orders", len(sent), group="shop")
        equal(positions(read), positions(stored), "the consumed records")
        end_offsets = {}
        for r in stored:
            end_offsets[r.partition] = max(end_offsets.get(r.partition, 0), r.offset + 1)
        equal(offsets(node, "shop"), end_offsets, "the committed offsets")
    return partitions_of_keys(stored)


@program("Java client", apache_kafka.VERSION, "client", TRIED, light=True)
def test_java(world):
    key_partitions = round_trip(world, clients.Java(world.tools))
    with world.start_node() as node:  # the page says that `moldau produce` chooses the same partitions
        create_topics(node, "orders", partitions=PARTITIONS)
        subprocess.run([moldau_binary(), "produce", "orders", "-K", ":", "--bootstrap-server", node.bootstrap],
                       input="".join(f"{key}:value\n" for key in KEYS), text=True, check=True, timeout=TIMEOUT)
        stored = clients.Librdkafka().consume(node.bootstrap, "orders", len(KEYS))
    equal(partitions_of_keys(stored), key_partitions, "the partitions that `moldau produce` chooses")
    return key_partitions


@program("librdkafka (confluent-kafka)", "2.16.2", "client", TRIED, light=True)
def test_librdkafka(world):
    return round_trip(world, clients.Librdkafka(partitioner="consistent_random"))


@program("kafka-python", "3.0.13", "client", TRIED, light=True)
def test_kafka_python(world):
    return round_trip(world, clients.KafkaPython())


@program("franz-go", "1.22.6", "client", TRIED, light=True)
def test_franz_go(world):
    return round_trip(world, clients.Program("franz-go", [str(clients.BUILT / "franz-go")]))


@program("KafkaJS", "2.2.4", "client", TRIED, light=True)
def test_kafkajs(world):
    return round_trip(world, clients.Program("KafkaJS", ["node", str(clients.NODE_PROGRAM)]))


@program("aiokafka", "0.15.0", "client", TRIED)
def test_aiokafka(world):
    packages = install.python_packages("aiokafka==0.15.0")
    command = ["env", f"PYTHONPATH={packages}", sys.executable, str(install.CLIENTS / "aiokafka_client.py")]
    return round_trip(world, clients.Program("aiokafka", command))


@program("sarama", "1.63.0", "client", TRIED)
def test_sarama(world):
    return round_trip(world, clients.Program("sarama", [str(install.go_client("sarama"))]))


@program("kafka-go", "0.4.51", "client", TRIED)
def test_kafka_go(world):
    return round_trip(world, clients.Program("kafka-go", [str(install.go_client("kafka-go"))]))


@program("@platformatic/kafka", "2.20.0", "client", TRIED)
def test_platformatic(world):
    program = install.node_client("platformatic", "2.20.0")
    return round_trip(world, clients.Program("@platformatic/kafka", ["node", str(program)]))


@program("rdkafka (Rust)", "0.40.0", "client", TRIED)
def test_rdkafka(world):
    return round_trip(world, clients.Program("rdkafka", [str(install.rust_client("rdkafka"))]))


@program("rskafka", "0.6.0", "client", "writes records to a partition and reads them")
def test_rskafka(world):
    client = clients.Program("rskafka", [str(install.rust_client("rskafka"))])
    sent = [Record(key.encode(), b"value") for key in KEYS]
    with world.start_node() as node:
        create_topics(node, "orders", partitions=PARTITIONS)
        client.produce(node.bootstrap, "orders", sent)
        stored = clients.Librdkafka().consume(node.bootstrap, "orders", len(sent))
        read = client.consume(node.bootstrap, "orders", len(sent))
    expected = [(0, offset, record.content()) for offset, record in enumerate(sent)]
    equal(positions(stored), expected, "the records in the topic")
    equal(positions(read), expected, "the consumed records")
    return "has no consumer groups, and the caller chooses each record's partition"


for name, source in {"Confluent.Kafka (.NET)": "NuGet", "rdkafka-ruby, ruby-kafka": "RubyGems", "php-rdkafka": "PECL",
                     "brod (Erlang)": "Hex"}.items():
    not_tried(name, f"comes from {source}, which the tests do not use")
not_tried("confluent-kafka-javascript", "downloads librdkafka from GitHub when it is installed; librdkafka itself works")
