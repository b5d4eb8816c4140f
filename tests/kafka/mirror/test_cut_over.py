"""Nine client libraries produce and consume through a planned cut-over from Apache Kafka, with writes in flight.

The clients reach Kafka through two forwarders: their bootstrap address, and the address that the broker advertises to
them. The first moves to Moldau, and the second closes. The mirror uses another listener.
"""
import collections
import contextlib
import itertools
import subprocess
import threading

import pytest
from confluent_kafka import Consumer, TopicPartition

from tests.clients.traps.forwarder import Forwarder
from tests.clients.traps.libraries import COMMANDS, Library
from tests.harness import apache_kafka
from tests.harness.checks import equal, settle
from tests.harness.clients import BUILT
from tests.harness.command import as_json
from tests.harness.log_files import batches
from tests.harness.node import ROOT
from tests.harness.records import commit, committed, create_topics
from tests.kafka.mirror.mirror import Mirror, start_kafka

pytestmark = pytest.mark.moldau_only("Apache Kafka has no mirrors")

JAVA_PROTOCOLS = {"java-classic": "classic", "java-kip-848": "consumer"}
NEED_A_RESTART = {"kafka-python", "aiokafka"}  # they never return to the bootstrap address
NOT_IDEMPOTENT = {"kafka-go"}


class Client:
    """A library's producer and group member, each in a process of its own. Timeouts and retries are the library's defaults.

    The consumer goes on polling after an error that its library recovers from. The producer sends 0, 1, 2, ... one at a
    time, and does not repeat a send that failed.
    """

    def __init__(self, world, name, bootstrap):
        command = apache_kafka.java("TrapClient", classpath=[BUILT / "java"]) if name in JAVA_PROTOCOLS else None
        self.producer, self.consumer = Library(world, name, command), Library(world, name, command)
        self.name, self.topic = name, self.producer.topic
        self.journal = world.directory / f"{self.topic}.journal"
        self.journal.touch()
        self.settings = {"bootstrap": bootstrap, "idempotent": True, "journal": str(self.journal), "protocol": JAVA_PROTOCOLS.get(name)}
        self.numbers, self.acknowledged, self.send_errors = itertools.count(), [], []
        self.stopping, self.thread = threading.Event(), None

    def start(self):
        self.stopping.clear()
        self.consumer.request("follow", "never sent", **self.settings)
        self.thread = threading.Thread(target=self.produce, daemon=True)
        self.thread.start()

    def produce(self):
        while not self.stopping.wait(0.02):
            value = str(next(self.numbers))
            self.producer.request("send", value, **self.settings)
            while (response := self.producer.response(0.1)) is None:
                if self.stopping.is_set():
                    return
            if "error" in response:
                self.send_errors.append(response["error"])
            else:
                self.acknowledged.append(value)

    def stop_producing(self):
        self.stopping.set()
        if self.thread:
            self.thread.join()
        self.producer.stop()

    def restart(self):
        self.stop_producing()
        self.consumer.stop()
        self.start()

    def consumed(self):
        if response := self.consumer.response(0):
            raise AssertionError(f"the consumer of {self.name} has failed: {response}")
        return self.journal.read_text().split()


@pytest.fixture
def clients(world):
    """Their bootstrap address is the world's first port."""
    subprocess.run([ROOT / "tests" / "install", "traps"], check=True)
    created = [Client(world, name, f"127.0.0.1:{world.port}") for name in (*JAVA_PROTOCOLS, *COMMANDS)]
    yield created
    for client in created:
        client.stop_producing()


def await_progress(clients):
    """Waits until each client has written and read 50 more records."""
    goals = {client: len(client.acknowledged) + 50 for client in clients}
    settle(lambda: [(client.name, len(client.acknowledged), client.send_errors[-1:]) for client, goal in goals.items()
                    if len(client.acknowledged) < goal or client.acknowledged[goal - 1] not in client.consumed()])


def start(clients):
    """The JVMs go first. On a busy machine, the traffic of the other clients would leave them too little CPU time to start."""
    for is_java in (True, False):
        group = [client for client in clients if (client.name in JAVA_PROTOCOLS) == is_java]
        for client in group:
            client.start()
        await_progress(group)


def stored_count(node, topic):
    return max((batch.next for batch in batches(node.data / f"{topic}-0")), default=0)


def committed_offset(node, group):
    return as_json(node, f"group describe {group}")["partitions"][0]["committed"]


def test_writes_in_flight(world, clients):
    """Only the clients in NEED_A_RESTART are restarted."""
    kafka = start_kafka(world, port_for_clients=world.port + 1)
    bootstrap, old_broker = (Forwarder(world, port, kafka.port + 3) for port in (world.port, world.port + 1))
    create_topics(kafka, *(client.topic for client in clients), partitions=1)
    mirror = Mirror(world, kafka)
    for client in clients:
        # A member that finds no offset begins at the end, and would skip records.
        with contextlib.closing(Consumer({"bootstrap.servers": kafka.bootstrap, "group.id": client.topic})) as consumer:
            commit(consumer, [TopicPartition(client.topic, 0, 0)])
    start(clients)
    mirror.run("describe", "--wait")
    settle(lambda: [f"{client.name} has not committed" for client in clients if committed_offset(kafka, client.topic) < 1])

    old_broker.withholds_acks = True
    settle(lambda: [f"{client.name} has no write in flight" for client in clients if stored_count(kafka, client.topic) <= len(client.acknowledged)])
    bootstrap.target_port = world.node.port
    old_broker.refuse()
    bootstrap.disconnect()
    mirror.stop()
    for client in clients:
        if client.name in NEED_A_RESTART:
            client.restart()
    await_progress(clients)

    for client in clients:
        client.stop_producing()
    for client in clients:
        stored = collections.Counter(value for _, value in committed(world.node, client.topic))
        equal([value for value in client.acknowledged if value not in stored], [], f"the lost records of {client.name}")
        doubled = [value for value, copies in stored.items() if copies > 1]
        if client.name not in NOT_IDEMPOTENT:
            equal(doubled, [], f"the doubled records of {client.name}")
        settle(lambda: [f"{client.name} has not read {value}" for value in stored.keys() - client.consumed()])
        equal(client.consumed().count("0"), 1, f"how often {client.name} has read the first record, which it had committed")
        print(f"    {client.name}: {len(stored)} records, {len(doubled)} doubled, {len(client.consumed()) - stored.total()} read again; "
              f"failed sends: {dict(collections.Counter(client.send_errors))}")
