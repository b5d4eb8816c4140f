"""The service: what the node tells systemd, and what systemd thinks of the unit."""
import re
import socket

from tests.clients.packages.commands import run
from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.node import ROOT, Node, moldau_binary

UNIT = ROOT / "packaging" / "debian" / "moldau.service"


def test_notifies(world):
    """The node tells systemd when it serves clients, and then that it is alive."""
    for name in (str(world.folder / "notify"), f"@moldau-test-notify-{world.port}"):  # a file, or a name that is none
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(name.replace("@", "\0"))
            manager.settimeout(TIMEOUT)
            said = lambda: manager.recv(100).decode()  # noqa: E731
            node = Node("moldau", world.folder / "notifying", world.port,
                        environment={"NOTIFY_SOCKET": name, "WATCHDOG_USEC": "300000"})
            node.launch()
            with node:
                while not (state := said()).startswith("READY=1\n"):
                    check(state.startswith("WATCHDOG=1\nSTATUS=the node is "), state)
                check(node.answers(), "READY=1 came before the node answered")
                equal([said() for _ in range(3)], ["WATCHDOG=1"] * 3, "what follows")


def test_unit_is_safe(world):
    """systemd accepts the unit, and rates its exposure as low."""
    installed = world.folder / "moldau.service"
    installed.write_text(UNIT.read_text().replace("/usr/bin/moldau", str(moldau_binary())))
    said = run("systemd-analyze", "verify", "--man=no", installed)
    check("moldau.service" not in said, said)
    said = run("systemd-analyze", "security", "--offline=yes", installed)
    exposure, = re.findall(r"exposure level for \S+: ([\d.]+)", said)
    check(float(exposure) < 2, said)


def test_default_configuration():
    """The first start with the package's configuration serves only this machine."""
    text = (ROOT / "packaging" / "server.properties").read_text()
    addresses = re.findall(r"^(?:listeners|moldau\.http\.listener)=(.*)$", text, re.M)
    equal(addresses, ["PLAINTEXT://127.0.0.1:9092", "127.0.0.1:9644"], "the listeners")
