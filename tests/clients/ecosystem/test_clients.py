"""Clients in several languages. Each writes records with keys, reads them as a member of a group, and commits.

The partitions of the keys make the second table of the page.
"""
import subprocess
import sys

from tests.clients.ecosystem import install
from tests.clients.ecosystem.catalog import KEYS, not_tried, program
from tests.clients.ecosystem.outside import offsets
from tests.harness import apache_kafka, clients
from tests.harness.checks import TIMEOUT, equal
from tests.harness.clients import Record
from tests.harness.node import moldau_binary
from tests.harness.records import create_topics

TRIED = "writes records with keys, reads them as a member of a group, and commits"
PARTITIONS = 12

# Some clients ignore keys and take the partitions in turn; some draw lots for an empty key, but keep to a partition for a
# while. So a producer writes each key twice, and there are several producers.
PRODUCERS = 4


def places(records):
    return sorted((r.partition, r.offset, r.content()) for r in records)


def places_of_keys(records):
    """Returns the partition of each of KEYS, or None where records of one key are in several."""
    places = {key: {r.partition for r in records if r.key == key.encode()} for key in KEYS}
    return [places[key].pop() if len(places[key]) == 1 else None for key in KEYS]


def round_trip(world, client):
    """Has a client write, read and commit. Returns the partitions of KEYS."""
    batch = [Record(key.encode(), f"{key} {number}".encode()) for number in range(2) for key in KEYS]
    sent = batch * PRODUCERS
    with world.start_node() as running:
        create_topics(running, "orders", partitions=PARTITIONS)
        for _ in range(PRODUCERS):
            client.produce(running.bootstrap, "orders", batch)
        stored = clients.Librdkafka().consume(running.bootstrap, "orders", len(sent))
        equal(sorted(r.content() for r in stored), sorted(r.content() for r in sent), "the records in the topic")
        read = client.consume(running.bootstrap, "orders", len(sent), group="shop")
        equal(places(read), places(stored), "what the member read")
        ends = {}
        for r in stored:
            ends[r.partition] = max(ends.get(r.partition, 0), r.offset + 1)
        equal(offsets(running, "shop"), ends, "the committed offsets")
    return places_of_keys(stored)


@program("Java client", apache_kafka.VERSION, "client", TRIED, light=True)
def test_java(world):
    places = round_trip(world, clients.Java(world.tools))
    with world.start_node() as running:  # the page says that `moldau produce` chooses the same partitions
        create_topics(running, "orders", partitions=PARTITIONS)
        subprocess.run([moldau_binary(), "produce", "orders", "-K", ":", "--bootstrap-server", running.bootstrap],
                       input="".join(f"{key}:value\n" for key in KEYS), text=True, check=True, timeout=TIMEOUT)
        stored = clients.Librdkafka().consume(running.bootstrap, "orders", len(KEYS))
    equal(places_of_keys(stored), places, "the partitions that `moldau produce` chooses")
    return places


@program("librdkafka (confluent-kafka)", "2.16.1", "client", TRIED, light=True)
def test_librdkafka(world):
    return round_trip(world, clients.Librdkafka(partitioner="consistent_random"))


@program("kafka-python", "3.0.12", "client", TRIED, light=True)
def test_kafka_python(world):
    return round_trip(world, clients.KafkaPython())


@program("franz-go", "1.22.2", "client", TRIED, light=True)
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


@program("sarama", "1.62.0", "client", TRIED)
def test_sarama(world):
    return round_trip(world, clients.Program("sarama", [str(install.go_client("sarama"))]))


@program("kafka-go", "0.4.51", "client", TRIED)
def test_kafka_go(world):
    return round_trip(world, clients.Program("kafka-go", [str(install.go_client("kafka-go"))]))


@program("@platformatic/kafka", "2.15.0", "client", TRIED)
def test_platformatic(world):
    node = install.conda_program("nodejs", "24")  # the client needs 22
    program = install.node_client("platformatic", "2.15.0")
    return round_trip(world, clients.Program("@platformatic/kafka", [str(node / "node"), str(program)]))


@program("rdkafka (Rust)", "0.40.0", "client", TRIED)
def test_rdkafka(world):
    return round_trip(world, clients.Program("rdkafka", [str(install.rust_client("rdkafka"))]))


@program("rskafka", "0.6.0", "client", "writes records to a partition and reads them")
def test_rskafka(world):
    client = clients.Program("rskafka", [str(install.rust_client("rskafka"))])
    sent = [Record(key.encode(), b"value") for key in KEYS]
    with world.start_node() as running:
        create_topics(running, "orders", partitions=PARTITIONS)
        client.produce(running.bootstrap, "orders", sent)
        stored = clients.Librdkafka().consume(running.bootstrap, "orders", len(sent))
        read = client.consume(running.bootstrap, "orders", len(sent))
    wanted = [(0, offset, record.content()) for offset, record in enumerate(sent)]
    equal(places(stored), wanted, "the records in the topic")
    equal(places(read), wanted, "what it read")
    return "has no groups, and the caller chooses the partition of a record"


for name, source in {"Confluent.Kafka (.NET)": "NuGet", "rdkafka-ruby, ruby-kafka": "RubyGems", "php-rdkafka": "PECL",
                     "brod (Erlang)": "Hex"}.items():
    not_tried(name, f"comes from {source}, which the tests do not use")
not_tried("confluent-kafka-javascript", "downloads librdkafka from GitHub when it is installed; librdkafka itself works")
