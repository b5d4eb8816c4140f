"""Tests the runbooks in docs/runbooks: injects each incident into a three-node cluster and recovers with the
documented commands.
"""
import collections
import contextlib
import os
import re
import shlex
import subprocess
import time

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.cluster import replicas_on
from tests.harness.network import Network
from tests.harness.node import ROOT, moldau_binary
from tests.harness.pages import commands, sections

PAGES = ROOT / "docs" / "runbooks"
DISK_MB = 300
RECORDS = 500
POLLED_COMMANDS = re.compile(r"cluster status|cluster check|journalctl")  # read-only commands that an operator polls


class Drill:
    """Three combined-mode nodes, each with its own host and disk, plus the operator's shell. The methods listed in
    INCIDENTS inject the faults.
    """

    def __init__(self, world, cluster):
        self.world, self.cluster, self.volumes, self.written = world, cluster, [], collections.Counter()
        self.environment = {**os.environ, "PATH": f"{cluster.directory}:{os.environ['PATH']}"}

    def set_up(self):
        (self.cluster.directory / "moldau").symlink_to(moldau_binary().absolute())
        for node in self.cluster.brokers:
            node.properties.pop("transaction.state.log.min.isr")  # the harness lowers it for other tests
            self.replace_disk(node)
        self.cluster.start()
        self.cluster.create_topic("orders", replicas_on(self.cluster.brokers, 3))

    def replace_disk(self, node):
        """Replaces a node's disk with a new, empty one."""
        self.volumes.append(self.world.new_volume(f"disk{len(self.volumes)}", DISK_MB, node.directory))
        node.data.unlink(missing_ok=True)
        node.data.symlink_to(self.volumes[-1].path / "data")
        node.data.resolve().mkdir()

    def volume(self, node):
        return next(v for v in self.volumes if v.path == node.data.resolve().parent)

    # ---- the operator's shell

    def run(self, command):
        """Returns the command's exit code and output. The runbook's host names are mapped to the nodes."""
        if command.startswith("export "):
            name, _, value = command.removeprefix("export ").partition("=")
            self.environment[name] = self.with_addresses(value)
            return 0, ""
        program, *args = shlex.split(command)
        if program == "ssh":
            return self.on_host(self.cluster.broker(int(args[0].removeprefix("host"))), *args[1:])
        return self.result_of("bash", "-c", self.with_addresses(command))

    def with_addresses(self, text):
        return re.sub(r"host(\d):9092", lambda host: self.cluster.broker(int(host[1])).bootstrap, text)

    def result_of(self, *command):
        result = subprocess.run(command, cwd=self.cluster.directory, env=self.environment, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT)
        return result.returncode, result.stdout

    def on_host(self, node, program, *args):
        if program == "systemctl":
            self.systemctl(node, *args)
            return 0, ""
        if program == "journalctl":
            output = [line for line in node.log_file.read_text().splitlines(True) if args[-1] in line]
            return 0, "".join(output[-1:]).replace(str(node.data), "/var/lib/moldau")
        return self.result_of(program, *(arg.replace("/var/tmp", str(node.directory)).replace("/var/lib/moldau", str(node.data))
                                         for arg in args))

    def systemctl(self, node, verb, unit):
        """Returns without waiting for the node to respond or exit."""
        equal((verb in ("start", "stop"), unit), (True, "moldau"), "systemctl arguments")
        if verb == "stop":
            return node.process.terminate()
        if node.process:
            node.stop()
        node.launch()

    def moldau(self, *args, stdin=""):
        """Runs the CLI against node 1, which no incident affects."""
        command = [moldau_binary(), *args, "-b", self.cluster.broker(1).bootstrap]
        return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True, check=True, timeout=TIMEOUT).stdout

    # ---- incidents

    def write(self, topic="orders", *options):
        """Writes records with acks=all."""
        self.moldau("produce", topic, *options, stdin="".join(f"{n}\n" for n in range(RECORDS)))
        self.written[topic] += RECORDS

    def check_recovered(self):
        """Checks that all replicas are in sync and no record was lost."""
        for node in self.cluster.brokers:
            node.wait_until_ready(time.monotonic())
        self.cluster.ensure_healthy()
        equal(len(self.moldau("consume", "orders", "--from-beginning", "-e").splitlines()), self.written["orders"],
              "records in topic orders")

    def kill(self, *numbers):
        for number in numbers:
            self.cluster.broker(number).kill()

    def destroy_machines(self, *numbers):
        """Destroys the nodes and their disks, and prepares replacement machines."""
        self.kill(*numbers)
        for number in numbers:
            self.replace_disk(self.cluster.broker(number))

    def node_down(self):
        self.kill(2)

    def machine_lost(self):
        self.destroy_machines(2)

    def no_controller(self):
        self.kill(2, 3)

    def disks_lost(self):
        self.destroy_machines(2, 3)
        eventually(lambda: not self.cluster.broker(1).metric("moldau_active_controller"),
                   "the surviving controller has resigned, so it cannot lead the replacements")

    def under_min_isr(self):
        self.cluster.create_topic("payments", [[2, 3]], {"min.insync.replicas": "2"})
        self.kill(2)

    def no_leader(self):
        self.cluster.create_topic("clicks", [[2, 3]], {"min.insync.replicas": "1"})
        self.cluster.broker(3).stop()
        self.write("clicks")  # broker 3 misses these records
        self.kill(2)
        self.cluster.broker(3).start()

    def disk_full(self):
        self.volume(self.cluster.broker(2)).fill()
        eventually(lambda: self.cluster.broker(2).metric("moldau_log_directory_state", state="full"), "the node finds its disk full")
        for partition in range(3):  # a replica leaves the ISR once it cannot append
            self.write("orders", "--partition", str(partition))

    def disk_space_freed(self):
        self.volume(self.cluster.broker(2)).free_up_space()

    def disk_failed(self):
        node = self.cluster.broker(2)
        check(self.volume(node).inject_failure(), "cannot inject the disk failure")
        self.write()
        node.process.wait(TIMEOUT)
        node.process = None
        self.replace_disk(node)

    def network_partitioned(self):
        for other in (1, 3):
            self.cluster.network.block(2, other)
            self.cluster.network.block(other, 2)

    def network_healed(self):
        self.cluster.network.heal()

    def group_lagging(self):
        self.cluster.create_topic("invoices", [[1, 2, 3]])
        self.write("invoices")
        self.moldau("consume", "invoices", "-g", "billing", "--from-beginning", "-e")
        self.write("invoices")

    def no_fault(self):
        """For incidents that cannot be reproduced in seconds. The commands must still work."""


# The incident to inject before each section's commands, by page and heading.
INCIDENTS = {
    "node-down.md": {"A node is down": Drill.node_down, "Replacing a machine or disk": Drill.machine_lost},
    "under-min-isr.md": {"Produce requests are rejected": Drill.under_min_isr},
    "no-leader.md": {"A partition has no leader": Drill.no_leader},
    "no-controller.md": {"The controller quorum is lost": Drill.no_controller, "If the disks are also lost": Drill.disks_lost},
    "disk.md": {"A disk is full or has failed": Drill.disk_full, "After freeing space": Drill.disk_space_freed,
                "The disk has failed": Drill.disk_failed},
    "network-partition.md": {"Network partition": Drill.network_partitioned, "After connectivity is restored": Drill.network_healed},
    "under-replicated.md": {"A replica does not catch up": Drill.no_fault},
    "consumer-lag.md": {"A consumer group is lagging": Drill.group_lagging},
}


def normalize(text):
    """Masks values that vary between runs: ids, byte counts, times, and the active controller."""
    text = re.sub(r"(?<=Cluster )\S{22}", "ID", text)
    text = re.sub(r"(controller +)\d", r"\1N", text)
    text = re.sub(r"(coordinator +)\S+", r"\1HOST", text)
    if "BEHIND" in text:
        text = re.sub(r" +", " ", re.sub(r"(\d+m )?\d+ ?m?s(?=  -$)", "AGE", text, flags=re.M))
    text = re.sub(r"\d+ (?=bytes|are reserved)", "N ", text)
    return re.sub(r"^\d{4}-\d\d-\d\d \S+ ", "", text, flags=re.M)


def check_command(drill, command, expected):
    """Runs a command, which must print the documented output or, if none is documented, succeed. Read-only commands
    are retried until their output matches.
    """
    deadline = time.monotonic() + TIMEOUT
    code, actual = drill.run(command)
    while expected and POLLED_COMMANDS.search(command) and normalize(actual) != normalize(expected) and time.monotonic() < deadline:
        time.sleep(0.2)
        code, actual = drill.run(command)
    if expected:
        equal(normalize(actual), normalize(expected), f"the output of {command}")
    else:
        equal(code, 0, f"the exit code of {command}, which printed {actual}")


def follow_runbook(drill, name):
    """Injects a runbook's incidents and follows its steps."""
    incidents = dict(INCIDENTS[name])
    for heading, text in sections((PAGES / name).read_text()):
        if heading in incidents:
            drill.write()
            incidents.pop(heading)(drill)
        for command, expected in commands(text):
            check_command(drill, command, expected)
    equal(incidents, {}, f"sections missing from {name}")
    drill.check_recovered()


def test_every_runbook_is_tested():
    equal({page.name for page in PAGES.glob("*.md")}, {"README.md", *INCIDENTS}, "the pages")


@pytest.mark.parametrize("name", INCIDENTS)
def test_runbook(world, name):
    """A runbook's commands restore a three-node cluster to full health."""
    network = world.enter_context(contextlib.closing(Network(world.port, 3)))
    drill = Drill(world, world.new_cluster(controller=None, peers=0, brokers_under_test=3, network=network))
    drill.set_up()
    follow_runbook(drill, name)
