"""Network: hosts for the nodes of a cluster, and a router between them that can drop what one host sends to another.

Each host is a network namespace of this machine; so is the router. The test and its clients reach every host through the
router. A cut is silent, as when a cable or a switch fails: nothing tells the nodes that their packets get lost.
"""
import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess

import pytest

from tests.harness import ports
from tests.harness.checks import equal

CLONE_NEWNET = 0x40000000


class Network:
    def __init__(self, port, hosts):
        """Makes the hosts 1 to `hosts`. `port` tells this network from those of other tests."""
        self.name, self.subnet = f"moldau{port}", f"198.18.{port // ports.BLOCK_SIZE % 256}"  # RFC 2544: for tests
        self.namespaces = [f"{self.name}-{n}" for n in range(1, hosts + 1)]
        self.router, self.cuts = f"{self.name}-router", []
        self.close()  # what a killed run left
        try:
            self.connect()
        except subprocess.CalledProcessError as error:
            self.close()
            pytest.skip(f"network namespaces need root: {error.stderr.strip()}")

    def connect(self):
        ip("netns", "add", self.router)
        ip("netns", "exec", self.router, "sysctl", "-qw", "net.ipv4.ip_forward=1")
        ip("link", "add", self.name, "type", "veth", "peer", "name", "test", "netns", self.router)
        self.join((), self.name, 0, "test")
        ip("route", "add", f"{self.subnet}.0/24", "via", self.gateway(0))
        for number, namespace in enumerate(self.namespaces, 1):
            ip("netns", "add", namespace)
            ip("-n", namespace, "link", "set", "lo", "up")
            ip("-n", namespace, "link", "add", "eth0", "type", "veth", "peer", "name", f"host{number}", "netns", self.router)
            self.join(("-n", namespace), "eth0", number, f"host{number}")
            ip("-n", namespace, "route", "add", "default", "via", self.gateway(number))

    def join(self, where, device, number, at_router):
        """Sets both ends of a cable to the router: `device`, which is in the namespace `where`, and `at_router`."""
        for place, end, address in ((where, device, self.address(number)), (("-n", self.router), at_router, self.gateway(number))):
            ip(*place, "address", "add", f"{address}/31", "dev", end)
            ip(*place, "link", "set", end, "up")

    def address(self, host):
        """Returns a host's address. Host 0 is the test itself."""
        return f"{self.subnet}.{2 * host + 1}"

    def gateway(self, host):
        return f"{self.subnet}.{2 * host}"

    def inside(self, host):
        """Returns the words before a command that runs it on this host."""
        return ["ip", "netns", "exec", self.namespaces[host - 1]]

    def cut(self, source, target):
        """From now on, nothing that `source` sends reaches `target`. The other direction still works."""
        rule = ("from", self.address(source), "to", self.address(target), "blackhole")
        ip("-n", self.router, "rule", "add", *rule)
        self.cuts.append(rule)

    def mend(self):
        """Ends all cuts."""
        while self.cuts:
            ip("-n", self.router, "rule", "delete", *self.cuts.pop())

    def close(self):
        """Kills what still runs on the hosts, and removes them."""
        # The kernel removes the links of a deleted namespace later, which may be too late for the next network.
        subprocess.run(["ip", "link", "delete", self.name], capture_output=True)
        for namespace in (*self.namespaces, self.router):
            if pathlib.Path("/run/netns", namespace).exists():
                for process in ip("netns", "pids", namespace).split():
                    os.kill(int(process), signal.SIGKILL)
                ip("netns", "delete", namespace)


def ip(*words):
    return subprocess.run(["ip", *words], check=True, capture_output=True, text=True).stdout


@contextlib.contextmanager
def only_loopback():
    """What this thread starts or opens in the block is on a network that has only loopback."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as outside:
        if libc.unshare(CLONE_NEWNET):
            pytest.skip(f"network namespaces need root: {os.strerror(ctypes.get_errno())}")
        try:
            ip("link", "set", "lo", "up")
            yield
        finally:
            equal(libc.setns(outside.fileno(), CLONE_NEWNET), 0, "the result of setns")
