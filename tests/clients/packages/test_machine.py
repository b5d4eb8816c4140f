"""The Debian package in a virtual machine, where systemd starts the service with all that the unit forbids it."""
import re
import shutil

import pytest

from tests.clients.packages.commands import run
from tests.harness.checks import check, equal
from tests.harness.node import ROOT

pytestmark = pytest.mark.campaign("a virtual machine takes minutes")

PACKAGES = "systemd,systemd-sysv,linux-image-cloud-amd64"

# Runs in the machine once it has started. What it prints goes to the test, through a serial line without a login prompt.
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

dpkg --purge moldau >/dev/null
echo "purged: $(systemctl is-active moldau)"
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
    """systemd starts, restarts and watches the service, which lives with what the unit forbids."""
    if not shutil.which("qemu-system-x86_64"):
        pytest.skip("there is no qemu-system-x86_64; install it with ./dev install machine")
    pristine, root, disk = ROOT / "build" / "debian-machine", world.folder / "machine", world.folder / "disk"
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
    kernel, initial = (next((root / "boot").glob(pattern)) for pattern in ("vmlinuz-*", "initrd.img-*"))
    # Emulated, because few machines that run tests can lend their processor.
    lines = world.folder / "lines"
    console = run("qemu-system-x86_64", "-accel", "tcg,thread=multi", "-cpu", "max", "-smp", "2", "-m", "1500",
                  "-kernel", kernel, "-initrd", initial, "-append", "root=/dev/vda rw console=ttyS0 quiet",
                  "-drive", f"file={disk},format=raw,if=virtio", "-display", "none", "-serial", "stdio",
                  "-serial", f"file:{lines}", "-no-reboot", "-nic", "none", seconds=900)
    said = lines.read_text()
    seen = re.findall(r"^(\w+): (.*?)\r?$", said, re.M)
    serving = "active, serving clients"
    wanted = [("started", serving), ("read", "hello"), ("restarted", serving), ("thawed", serving), ("read", "hello"),
              ("purged", "inactive")]
    check("purged" in said, f"{said}\n{console[-2000:]}")
    equal([each for each in seen if each[0] in dict(wanted)], wanted, "what the machine said")
