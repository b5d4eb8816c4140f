"""Runs docs/bad-days: what each page describes happens to three equal nodes, and its commands make them whole again."""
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
from tests.harness.volume import Volume

PAGES = ROOT / "docs" / "bad-days"
DISK_MB = 300
RECORDS = 500
LOOKS = re.compile(r"cluster status|cluster check|journalctl")  # commands that an operator repeats until all is well


class Days:
    """Three equal nodes, each with a host and a disk of its own, and the operator's shell. What goes wrong are the
    methods that DAYS names."""

    def __init__(self, cluster):
        self.cluster, self.volumes, self.written = cluster, [], collections.Counter()
        self.environment = {**os.environ, "PATH": f"{cluster.folder}:{os.environ['PATH']}"}

    def begin(self):
        (self.cluster.folder / "moldau").symlink_to(moldau_binary().absolute())
        for node in self.cluster.brokers:
            node.properties.pop("transaction.state.log.min.isr")  # which other cases lower
            self.insert_disk(node)
        self.cluster.start()
        self.cluster.create_topic("orders", replicas_on(self.cluster.brokers, 3))

    def insert_disk(self, node):
        """Gives a node a new, empty disk in place of the one that it had."""
        self.volumes.append(Volume(node.folder, f"disk{len(self.volumes)}", DISK_MB))
        node.data.unlink(missing_ok=True)
        node.data.symlink_to(self.volumes[-1].path / "data")
        node.data.resolve().mkdir()

    def volume(self, node):
        return next(v for v in self.volumes if v.path == node.data.resolve().parent)

    # ---- the operator's shell

    def run(self, command):
        """Returns the command's exit code, and what it prints. The page's hosts are the nodes."""
        if command.startswith("export "):
            name, _, value = command.removeprefix("export ").partition("=")
            self.environment[name] = self.with_addresses(value)
            return 0, ""
        program, *words = shlex.split(command)
        if program == "ssh":
            return self.on_host(self.cluster.broker(int(words[0].removeprefix("host"))), *words[1:])
        return self.result_of("bash", "-c", self.with_addresses(command))

    def with_addresses(self, text):
        return re.sub(r"host(\d):9092", lambda host: self.cluster.broker(int(host[1])).bootstrap, text)

    def result_of(self, *command):
        done = subprocess.run(command, cwd=self.cluster.folder, env=self.environment, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT)
        return done.returncode, done.stdout

    def on_host(self, node, program, *words):
        if program == "systemctl":
            self.systemctl(node, *words)
            return 0, ""
        if program == "journalctl":
            said = [line for line in node.log_file.read_text().splitlines(True) if words[-1] in line]
            return 0, "".join(said[-1:]).replace(str(node.data), "/var/lib/moldau")
        return self.result_of(program, *(word.replace("/var/tmp", str(node.folder)).replace("/var/lib/moldau", str(node.data))
                                         for word in words))

    def systemctl(self, node, verb, unit):
        """Does not wait until the node answers, or has ended."""
        equal((verb in ("start", "stop"), unit), (True, "moldau"), "what systemctl is to do")
        if verb == "stop":
            return node.process.terminate()
        if node.process:
            node.stop()
        node.launch()

    def moldau(self, *words, stdin=""):
        """Asks node 1, to which nothing happens."""
        command = [moldau_binary(), *words, "-b", self.cluster.broker(1).bootstrap]
        return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True, check=True, timeout=TIMEOUT).stdout

    # ---- what goes wrong

    def write(self, topic="orders"):
        """Writes records, which are acknowledged by all replicas in sync."""
        self.moldau("produce", topic, stdin="".join(f"{n}\n" for n in range(RECORDS)))
        self.written[topic] += RECORDS

    def check_whole(self):
        """All replicas are in sync, and nothing that was written is lost."""
        for node in self.cluster.brokers:
            node.wait_for_answer(time.monotonic())
        self.cluster.make_whole()
        equal(len(self.moldau("consume", "orders", "--from-beginning", "-e").splitlines()), self.written["orders"],
              "the records in the topic orders")

    def kill(self, *numbers):
        for number in numbers:
            self.cluster.broker(number).kill()

    def lose(self, *numbers):
        """The nodes are gone with their disks. New machines are ready to be started in their place."""
        self.kill(*numbers)
        for number in numbers:
            self.insert_disk(self.cluster.broker(number))

    def node_down(self):
        self.kill(2)

    def machine_lost(self):
        self.lose(2)

    def no_controller(self):
        self.kill(2, 3)

    def disks_lost(self):
        self.lose(2, 3)
        eventually(lambda: not self.cluster.broker(1).metric("moldau_active_controller"),
                   "the last controller has resigned, so that it does not lead the new ones")

    def under_min_isr(self):
        self.cluster.create_topic("payments", [[2, 3]], {"min.insync.replicas": "2"})
        self.kill(2)

    def no_leader(self):
        self.cluster.create_topic("clicks", [[2, 3]], {"min.insync.replicas": "1"})
        self.cluster.broker(3).stop()
        self.write("clicks")  # which broker 3 lacks
        self.kill(2)
        self.cluster.broker(3).start()

    def disk_full(self):
        self.volume(self.cluster.broker(2)).fill()

    def disk_emptied(self):
        self.volume(self.cluster.broker(2)).make_room()

    def disk_failed(self):
        node = self.cluster.broker(2)
        check(self.volume(node).break_down(), "the disk cannot be broken")
        self.write()
        node.process.wait(TIMEOUT)
        node.process = None
        self.insert_disk(node)

    def network_cut(self):
        for other in (1, 3):
            self.cluster.network.cut(2, other)
            self.cluster.network.cut(other, 2)

    def network_mended(self):
        self.cluster.network.mend()

    def group_behind(self):
        self.cluster.create_topic("invoices", [[1, 2, 3]])
        self.write("invoices")
        self.moldau("consume", "invoices", "-g", "billing", "--from-beginning", "-e")
        self.write("invoices")

    def nothing(self):
        """It cannot be made to happen in seconds. The commands must work all the same."""


# What happens before the commands of each section, by page and heading.
DAYS = {
    "node-down.md": {"A node is down": Days.node_down, "Its machine or disk is lost": Days.machine_lost},
    "producers-refused.md": {"Producers are refused": Days.under_min_isr},
    "no-leader.md": {"A partition has no leader": Days.no_leader},
    "no-controller.md": {"Most controllers are lost": Days.no_controller, "Their disks are lost too": Days.disks_lost},
    "disk.md": {"A disk is full or has failed": Days.disk_full, "There is room again": Days.disk_emptied,
                "The disk has failed": Days.disk_failed},
    "network-cut.md": {"The network is cut": Days.network_cut, "The network is back": Days.network_mended},
    "replicas-behind.md": {"A replica does not catch up": Days.nothing},
    "group-behind.md": {"A group falls behind": Days.group_behind},
}


def comparable(text):
    """Removes what differs between runs: ids, numbers of bytes, times, and which controller is the active one."""
    text = re.sub(r"(?<=Cluster )\S{22}", "ID", text)
    text = re.sub(r"(controller +)\d", r"\1N", text)
    text = re.sub(r"(coordinator +)\S+", r"\1HOST", text)
    if "BEHIND" in text:
        text = re.sub(r" +", " ", re.sub(r"(\d+m )?\d+ ?m?s(?=  -$)", "AGE", text, flags=re.M))
    text = re.sub(r"\d+ (?=bytes|are reserved)", "N ", text)
    return re.sub(r"^\d{4}-\d\d-\d\d \S+ ", "", text, flags=re.M)


def check_command(days, command, shown):
    """Runs a command. It must print what the page shows, or succeed if that is nothing. What only looks may show it a
    little later."""
    deadline = time.monotonic() + TIMEOUT
    code, seen = days.run(command)
    while shown and LOOKS.search(command) and comparable(seen) != comparable(shown) and time.monotonic() < deadline:
        time.sleep(0.2)
        code, seen = days.run(command)
    if shown:
        equal(comparable(seen), comparable(shown), f"the output of {command}")
    else:
        equal(code, 0, f"the exit code of {command}, which said {seen}")


def live_through(days, name):
    """Lets happen what a page describes, and follows it."""
    happens = dict(DAYS[name])
    for heading, text in sections((PAGES / name).read_text()):
        if heading in happens:
            days.write()
            happens.pop(heading)(days)
        for command, shown in commands(text):
            check_command(days, command, shown)
    equal(happens, {}, f"the sections that {name} lacks")
    days.check_whole()


def test_every_page_is_followed():
    equal({page.name for page in PAGES.glob("*.md")}, {"README.md", *DAYS}, "the pages")


@pytest.mark.parametrize("name", DAYS)
def test_page(world, name):
    """The commands of a page make three equal nodes whole again."""
    network = world.enter_context(contextlib.closing(Network(world.port, 3)))
    days = Days(world.new_cluster(controller=None, peers=0, guests=3, network=network))
    world.callback(lambda: [volume.close() for volume in days.volumes])
    days.begin()
    live_through(days, name)
