"""The fixture `libraries`, and a world with helpers for the moldau command."""
import json
import subprocess

import pytest

from tests.clients.traps import table
from tests.clients.traps.libraries import COMMANDS, Library
from tests.harness import log_files
from tests.harness.checks import TIMEOUT, check, eventually
from tests.harness.node import ROOT, moldau_binary
from tests.harness.world import World


class TrapWorld(World):
    def start(self, libraries, properties=None, advertised_sasl_port=None):
        """Starts a node that also has a SCRAM listener at `sasl`, with a topic for each library."""
        self.node = self.new_node(offsets_topic_num_partitions=1, transaction_state_log_num_partitions=1,
                                  share_coordinator_state_topic_num_partitions=1)
        self.sasl_port = self.node.port + 3
        self.sasl = f"127.0.0.1:{advertised_sasl_port or self.sasl_port}"
        self.node.properties["listeners"] += f",SASL://127.0.0.1:{self.sasl_port}"
        self.node.properties["advertised.listeners"] += f",SASL://{self.sasl}"
        self.node.properties["listener.security.protocol.map"] += ",SASL:SASL_PLAINTEXT"
        self.node.properties |= {"sasl.enabled.mechanisms": "SCRAM-SHA-256", "listener.name.sasl.scram-sha-256.sasl.jaas.config":
                                 "org.apache.kafka.common.security.scram.ScramLoginModule required;", **(properties or {})}
        self.node.start()
        for library in libraries.values():
            self.create(library.topic)

    def moldau(self, *arguments, stdin="", exit_codes=(0,), bootstrap=None):
        result = subprocess.run([moldau_binary(), *map(str, arguments), "-b", bootstrap or self.bootstrap], input=stdin,
                                capture_output=True, text=True, timeout=TIMEOUT)
        check(result.returncode in exit_codes, f"moldau {arguments} exited with code {result.returncode}: {result.stderr}")
        return result.stdout

    def add_user(self, name, password="secret"):
        """Returns the settings with which a library logs in."""
        self.moldau("user", "add", name, "--mechanism", "SCRAM-SHA-256", stdin=password)
        eventually(lambda: name in self.moldau("user", "list"), f"the broker knows {name}")
        return {"bootstrap": self.sasl, "user": name, "password": password}

    def batches(self, topic):
        return list(log_files.batches(self.node.data / f"{topic}-0"))

    def copies(self, topic, value):
        """How often an uncompressed value is stored."""
        return sum(batch.data.count(value.encode()) for batch in self.batches(topic))

    def findings(self, *options, bootstrap=None):
        """Returns the doctor's findings about client libraries. Apache Kafka does not report clients."""
        report = json.loads(self.moldau("doctor", "--json", *options, exit_codes=(0, 10, 11), bootstrap=bootstrap))
        return [finding for finding in report["findings"] if finding["pitfall"] in table.rows()]


@pytest.fixture(scope="session", autouse=True)
def install_libraries():
    subprocess.run([ROOT / "tests" / "install", "traps"], check=True)


@pytest.fixture
def world_class():
    return TrapWorld


@pytest.fixture
def libraries(world):
    """All client libraries, by name. Each starts on first use."""
    return {name: Library(world, name) for name in COMMANDS}
