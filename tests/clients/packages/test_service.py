"""The systemd service: the node's sd_notify messages, and systemd-analyze checks of the unit."""
import re
import socket

from tests.clients.packages.commands import run
from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.node import ROOT, Node, moldau_binary

UNIT = ROOT / "packaging" / "debian" / "moldau.service"


def test_notifies(world):
    """The node notifies systemd when it is ready, then sends watchdog keep-alives."""
    for name in (str(world.directory / "notify"), f"@moldau-test-notify-{world.port}"):  # a file system socket and an abstract socket
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(name.replace("@", "\0"))
            manager.settimeout(TIMEOUT)
            receive = lambda: manager.recv(100).decode()  # noqa: E731
            node = Node("moldau", world.directory / "notifying", world.port,
                        environment={"NOTIFY_SOCKET": name, "WATCHDOG_USEC": "300000"})
            node.launch()
            with node:
                while not (state := receive()).startswith("READY=1\n"):
                    check(state.startswith("WATCHDOG=1\nSTATUS=the node is "), state)
                check(node.is_responsive(), "READY=1 arrived before the node was responsive")
                equal([receive() for _ in range(3)], ["WATCHDOG=1"] * 3, "the subsequent notifications")


def test_unit_is_safe(world):
    """systemd accepts the unit, and rates its exposure as low."""
    installed = world.directory / "moldau.service"
    installed.write_text(UNIT.read_text().replace("/usr/bin/moldau", str(moldau_binary())))
    output = run("systemd-analyze", "verify", "--man=no", installed)
    check("moldau.service" not in output, output)
    output = run("systemd-analyze", "security", "--offline=yes", installed)
    exposure, = re.findall(r"exposure level for \S+: ([\d.]+)", output)
    check(float(exposure) < 2, output)


def test_default_configuration():
    """The packaged configuration listens only on loopback."""
    text = (ROOT / "packaging" / "server.properties").read_text()
    addresses = re.findall(r"^(?:listeners|moldau\.http\.listener)=(.*)$", text, re.M)
    equal(addresses, ["PLAINTEXT://127.0.0.1:9092", "127.0.0.1:9644"], "the listeners")
