"""Runs the commands of docs/migrate-from-kafka.md that replace brokers, on three Apache Kafka brokers under client load, until
the brokers and their controller have all been replaced.
"""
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
        self.hosts = {**{f"kafka{b.number}": b for b in cluster.peers}, "moldau1": cluster.broker_under_test,
                      "controller1": cluster.controller, "controller2": cluster.new_controller()}

    def run(self, command):
        """Returns the command's output."""
        for host, node in self.hosts.items():
            command = command.replace(f"{host}:9092", node.bootstrap)
        program, *args = shlex.split(command)
        if program == "ssh":
            return self.systemctl(self.hosts[args[0]], *args[1:])
        if program.startswith("kafka-"):
            args = [self.cluster.directory / arg if arg.endswith(".json") else arg for arg in args]
            return self.cluster.tools.run(program, *args).ok()
        if program == "moldau":
            command = f"{self.cluster.broker_under_test.program} {shlex.join(args)}"
        return subprocess.run(["bash", "-c", command], cwd=self.cluster.directory, stdout=subprocess.PIPE, text=True,
                              check=True, timeout=TIMEOUT).stdout

    def systemctl(self, node, systemctl, verb, unit):
        equal(systemctl, "systemctl", "the command for a host")
        if verb == "start":
            node.target = "kafka" if unit == "kafka" else self.cluster.broker_under_test.target
            node.start()
        else:
            node.stop()
            if verb == "restart":  # the page tells the operator to edit the config first
                node.properties.pop("controller.quorum.voters", None)
                node.properties["controller.quorum.bootstrap.servers"] = ",".join(
                    c.bootstrap for c in self.cluster.controllers)
                node.start()
        return ""


def without_times(text):
    """Removes timestamped log lines and empty lines."""
    text = re.sub(r"^\[\d{4}-\d\d-\d\d .*\n", "", text, flags=re.M)
    return "".join(line.rstrip() + "\n" for line in text.splitlines() if line.strip())


def check_command(shell, command, expected):
    """Runs a command and compares its output with the page. Commands that the page says to repeat are polled."""
    expected, actual = without_times(expected), without_times(shell.run(command))
    is_repeated = "--under-replicated-partitions" in command or "--verify" in command
    deadline = time.monotonic() + TIMEOUT
    while is_repeated and actual != expected and time.monotonic() < deadline:
        actual = without_times(shell.run(command))
    if expected or is_repeated:
        equal(actual, expected, f"the output of {command}")


def test_page(world):
    """The commands of docs/migrate-from-kafka.md replace brokers and controllers under load."""
    cluster = world.new_cluster(peers=3, brokers_under_test=1, static_quorum=True)
    shell = Shell(cluster)
    cluster.run([cluster.controller, *cluster.peers])
    cluster.create_topic("orders", replicas_on(cluster.peers, 3))
    with Traffic(cluster, "orders", JAVA, LIBRDKAFKA) as traffic:
        for command, expected in commands(PAGE.read_text().partition("## Replace brokers in place")[2]):
            check_command(shell, command, expected)
        cluster.brokers_under_test.clear()  # its registration was removed
        traffic.finish()
