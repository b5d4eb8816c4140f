"""Network: a host for each cluster node, and a router that can drop packets between hosts.

Each host and the router is a network namespace. The test and its clients reach every host through the router.
Network partitions are silent, as when a cable or switch fails: the nodes get no indication that their packets are
dropped.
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
        """Creates hosts 1 to `hosts`. `port` distinguishes this network from those of other tests."""
        self.name, self.subnet = f"moldau{port}", f"198.18.{port // ports.BLOCK_SIZE % 256}"  # reserved for testing by RFC 2544
        self.namespaces = [f"{self.name}-{n}" for n in range(1, hosts + 1)]
        self.router, self.rules = f"{self.name}-router", []
        self.close()  # cleans up after a killed run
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

    def join(self, where, device, number, router_device):
        """Configures both ends of a veth pair between a host and the router. `where` holds the `ip` arguments that
        select the namespace of `device`; `router_device` is in the router's namespace.
        """
        for namespace_args, end, address in ((where, device, self.address(number)), (("-n", self.router), router_device, self.gateway(number))):
            ip(*namespace_args, "address", "add", f"{address}/31", "dev", end)
            ip(*namespace_args, "link", "set", end, "up")

    def address(self, host):
        """Returns a host's address. Host 0 is the test itself."""
        return f"{self.subnet}.{2 * host + 1}"

    def gateway(self, host):
        return f"{self.subnet}.{2 * host}"

    def inside(self, host):
        """Returns the prefix that runs a command on this host."""
        return ["ip", "netns", "exec", self.namespaces[host - 1]]

    def block(self, source, target):
        """Drops all packets from `source` to `target`. The reverse direction still works."""
        rule = ("from", self.address(source), "to", self.address(target), "blackhole")
        ip("-n", self.router, "rule", "add", *rule)
        self.rules.append(rule)

    def heal(self):
        """Heals all network partitions."""
        while self.rules:
            ip("-n", self.router, "rule", "delete", *self.rules.pop())

    def close(self):
        """Kills any processes still running on the hosts, and removes the hosts."""
        # Delete the link explicitly: the kernel removes a deleted namespace's links asynchronously, so the link could
        # still exist when the next test creates its network.
        subprocess.run(["ip", "link", "delete", self.name], capture_output=True)
        for namespace in (*self.namespaces, self.router):
            if pathlib.Path("/run/netns", namespace).exists():
                for process in ip("netns", "pids", namespace).split():
                    os.kill(int(process), signal.SIGKILL)
                ip("netns", "delete", namespace)


def ip(*args):
    return subprocess.run(["ip", *args], check=True, capture_output=True, text=True).stdout


@contextlib.contextmanager
def loopback_only():
    """Moves this thread, and any processes and sockets it creates in the block, into a loopback-only network
    namespace.
    """
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as outside:
        if libc.unshare(CLONE_NEWNET):
            pytest.skip(f"network namespaces need root: {os.strerror(ctypes.get_errno())}")
        try:
            ip("link", "set", "lo", "up")
            yield
        finally:
            equal(libc.setns(outside.fileno(), CLONE_NEWNET), 0, "the result of setns")
