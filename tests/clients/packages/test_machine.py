"""The Debian package in a virtual machine, where systemd runs the service with the unit's full sandboxing."""
import re
import shutil

import pytest

from tests.clients.packages.commands import run
from tests.harness.checks import check, equal
from tests.harness.node import ROOT

pytestmark = pytest.mark.qualify("a virtual machine takes minutes")

PACKAGES = "systemd,systemd-sysv,linux-image-cloud-amd64"

# Runs in the VM after boot. Its output reaches the test through a serial port without a login prompt.
SCRIPT = """#!/bin/bash
exec >/dev/ttyS1 2>&1
state() { echo "$1: $(systemctl is-active moldau), $(systemctl show --property=StatusText --value moldau)"; }
state started
moldau topic create greetings && echo hello | moldau produce greetings
echo "read: $(moldau consume greetings --from-beginning --until-end)"
systemctl restart moldau
state restarted

mkdir /run/systemd/system/moldau.service.d
printf '[Service]\\nWatchdogSec=4\\n' >/run/systemd/system/moldau.service.d/soon.conf
systemctl daemon-reload
systemctl restart moldau
frozen=$(pidof moldau)
kill -STOP "$frozen"
while [[ $(pidof moldau) == "$frozen" ]]; do sleep 1; done
until moldau cluster status >/dev/null; do sleep 1; done
state thawed
echo "read: $(moldau consume greetings --from-beginning --until-end)"

old=$(pidof moldau)
dpkg --install /moldau.deb >/dev/null
[[ $(pidof moldau) == "$old" ]] || state upgraded

printf '%s\\n' node.id=1 process.roles=broker,controller log.dirs=/var/lib/moldau/other controller.listener.names=CONTROLLER \\
  listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093 \\
  controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9193,3@127.0.0.1:9293 >/etc/moldau/server.properties
dpkg --install /moldau.deb >/dev/null
echo "without_quorum: $(systemctl is-active moldau)"

dpkg --purge moldau >/dev/null
echo "purged: $(systemctl is-active moldau)"

dpkg --extract /moldau.deb /tmp/other
(cd /tmp/other && usr/bin/moldau server >log 2>&1 &)
until /tmp/other/usr/bin/moldau cluster status >/dev/null; do sleep 1; done
dpkg --install /moldau.deb >/dev/null
echo "port_taken: $(systemctl is-enabled moldau), $(systemctl show --property=MainPID --value moldau)"
systemctl poweroff --force
"""
SERVICE = """[Unit]
After=moldau.service
[Service]
Type=oneshot
ExecStart=/usr/local/bin/try
[Install]
WantedBy=multi-user.target
"""


def test_service(world):
    """systemd starts, restarts and supervises the service, which works within the unit's sandbox."""
    if not shutil.which("qemu-system-x86_64"):
        pytest.skip("qemu-system-x86_64 is missing; install it with ./dev install machine")
    pristine, root, disk = ROOT / "build" / "debian-machine", world.directory / "machine", world.directory / "disk"
    if not (pristine / "boot").exists() or not list((pristine / "boot").glob("initrd.img-*")):
        shutil.rmtree(pristine, ignore_errors=True)
        run("debootstrap", "--variant=minbase", f"--include={PACKAGES}", "bookworm", pristine, seconds=1800)
    run("cp", "-a", pristine, root)
    shutil.copy(world.package("moldau_*_amd64.deb", "deb"), root / "moldau.deb")
    run("chroot", root, "dpkg", "--install", "/moldau.deb")
    for path, text in {"usr/local/bin/try": SCRIPT, "etc/systemd/system/try.service": SERVICE}.items():
        (root / path).write_text(text)
        (root / path).chmod(0o755)
    run("chroot", root, "systemctl", "enable", "try")
    run("mke2fs", "-q", "-t", "ext4", "-d", root, disk, "2500M")
    kernel, initrd = (next((root / "boot").glob(pattern)) for pattern in ("vmlinuz-*", "initrd.img-*"))
    # Use emulation, because few test machines support nested virtualization.
    lines = world.directory / "lines"
    console = run("qemu-system-x86_64", "-accel", "tcg,thread=multi", "-cpu", "max", "-smp", "2", "-m", "1500",
                  "-kernel", kernel, "-initrd", initrd, "-append", "root=/dev/vda rw console=ttyS0 quiet",
                  "-drive", f"file={disk},format=raw,if=virtio", "-display", "none", "-serial", "stdio",
                  "-serial", f"file:{lines}", "-no-reboot", "-nic", "none", seconds=900)
    output = lines.read_text()
    actual = re.findall(r"^(\w+): (.*?)\r?$", output, re.M)
    serving = "active, serving clients"
    expected = [("started", serving), ("read", "hello"), ("restarted", serving), ("thawed", serving), ("read", "hello"),
                ("upgraded", serving), ("without_quorum", "activating"), ("purged", "inactive"), ("port_taken", "disabled, 0")]
    check("port_taken" in output, f"{output}\n{console[-2000:]}")
    equal([entry for entry in actual if entry[0] in dict(expected)], expected, "the VM's output")
