"""Runs docs/migrate-from-kafka.md: every command in its order, on three Apache Kafka brokers that serve clients, until
neither they nor their controller are left."""
import re
import shlex
import subprocess
import time

from tests.harness.checks import TIMEOUT, equal
from tests.harness.cluster import replicas_on
from tests.harness.node import ROOT
from tests.harness.pages import commands
from tests.harness.traffic import LIBRDKAFKA, Traffic

PAGE = ROOT / "docs" / "migrate-from-kafka.md"
JAVA = ({"kind": "producer", "name": "java"}, {"kind": "member", "name": "java-member", "group": "billing"})


class Shell:
    """The operator's shell. The page's hosts are nodes of a cluster; `ssh HOST systemctl` starts and stops them."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.hosts = {**{f"kafka{b.number}": b for b in cluster.peers}, "moldau1": cluster.guest,
                      "controller1": cluster.controller, "controller2": cluster.new_controller()}

    def run(self, command):
        """Returns what the command prints."""
        for host, node in self.hosts.items():
            command = command.replace(f"{host}:9092", node.bootstrap)
        program, *words = shlex.split(command)
        if program == "ssh":
            return self.systemctl(self.hosts[words[0]], *words[1:])
        if program.startswith("kafka-"):
            words = [self.cluster.folder / word if word.endswith(".json") else word for word in words]
            return self.cluster.tools.run(program, *words).ok()
        if program == "moldau":
            command = f"{self.cluster.guest.program} {shlex.join(words)}"
        return subprocess.run(["bash", "-c", command], cwd=self.cluster.folder, stdout=subprocess.PIPE, text=True,
                              check=True, timeout=TIMEOUT).stdout

    def systemctl(self, node, systemctl, verb, unit):
        equal(systemctl, "systemctl", "the command for a host")
        if verb == "start":
            node.target = "kafka" if unit == "kafka" else self.cluster.guest.target
            node.start()
        else:
            node.stop()
            if verb == "restart":  # the page's text changes the file first
                node.properties.pop("controller.quorum.voters", None)
                node.properties["controller.quorum.bootstrap.servers"] = ",".join(
                    c.bootstrap for c in self.cluster.controllers)
                node.start()
        return ""


def without_times(text):
    """Removes what differs between runs, and empty lines."""
    text = re.sub(r"^\[\d{4}-\d\d-\d\d .*\n", "", text, flags=re.M)
    return "".join(line.rstrip() + "\n" for line in text.splitlines() if line.strip())


def check_command(shell, command, shown):
    """Runs a command. It must print what the page shows; what the page says to repeat may take a while."""
    shown, seen = without_times(shown), without_times(shell.run(command))
    is_repeated = "--under-replicated-partitions" in command or "--verify" in command
    deadline = time.monotonic() + TIMEOUT
    while is_repeated and seen != shown and time.monotonic() < deadline:
        seen = without_times(shell.run(command))
    if shown or is_repeated:
        equal(seen, shown, f"the output of {command}")


def test_page(world):
    """The commands of docs/migrate-from-kafka.md replace brokers and controllers under load."""
    cluster = world.new_cluster(peers=3, guests=1, static_quorum=True)
    shell = Shell(cluster)
    cluster.run([cluster.controller, *cluster.peers])
    cluster.create_topic("orders", replicas_on(cluster.peers, 3))
    with Traffic(cluster, "orders", JAVA, LIBRDKAFKA) as traffic:
        for command, shown in commands(PAGE.read_text()):
            check_command(shell, command, shown)
        cluster.guests.clear()  # its registration was removed
        traffic.finish()
