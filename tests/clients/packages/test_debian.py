"""The Debian package: its contents, and installation, upgrade and removal on a clean Debian system."""
import contextlib
import functools
import os
import re
import shutil
import signal
import subprocess

import pytest

from tests.clients.packages.commands import run
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import ROOT, Node, moldau_binary

CONFIGURATION = "etc/moldau/server.properties"
PROGRAM = "usr/bin/moldau"


@pytest.mark.qualify("compressing the program takes up to a minute")
def test_content(world):
    """The package contains the binary, the systemd unit, the configuration, the documentation, alert rules and shell
    completions.
    """
    package = world.package("moldau_*.deb", "deb")
    files = set(re.findall(r" \./(\S*[^/\s])$", run("dpkg-deb", "--contents", package), re.M))
    help_text = run(moldau_binary(), "--help").split("Subcommands:\n")[1].split("\n\n")[0]
    commands = re.findall(r"^  ([a-z-]+) ", help_text, re.M)
    expected_files = {
        PROGRAM, CONFIGURATION, "lib/systemd/system/moldau.service", "usr/lib/sysusers.d/moldau.conf",
        "usr/share/doc/moldau/copyright", "usr/share/bash-completion/completions/moldau",
        "usr/share/zsh/vendor-completions/_moldau", "usr/share/fish/vendor_completions.d/moldau.fish",
        "usr/share/moldau/CHANGELOG.md", "usr/share/moldau/docs/install.md",
        "usr/share/moldau/monitoring/prometheus/moldau.rules.yml",
        "usr/share/man/man1/moldau.1.gz", *(f"usr/share/man/man1/moldau-{command}.1.gz" for command in commands)
    }
    check(len(commands) > 10 and expected_files <= files, f"not in the package: {expected_files - files}")
    equal(run("dpkg-deb", "--info", package, "conffiles").split(), [f"/{CONFIGURATION}"], "conffiles")
    check("libc6" in run("dpkg-deb", "--field", package, "Depends"), "it does not depend on the C library")
    version = run(moldau_binary(), "--version").split()[1]
    release, _, candidate = version.partition("-")
    run("dpkg", "--compare-versions", run("dpkg-deb", "--field", package, "Version").strip(), "lt" if candidate else "eq", release)
    check(package.name.startswith(f"moldau_{version}_"), package.name)


@pytest.mark.qualify("compressing the program takes up to a minute")
def test_completes(world):
    """bash completes commands and options."""
    unpacked = world.directory / "deb"
    run("dpkg-deb", "--extract", world.package("moldau_*.deb", "deb"), unpacked)
    run("man", "--warnings", "--local-file", unpacked / "usr/share/man/man1/moldau-topic.1.gz")
    script = (f'source {unpacked}/usr/share/bash-completion/completions/moldau\n'
              'COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))\n'
              '$(complete -p moldau | sed "s/.*-F //; s/ .*//")\necho "${COMPREPLY[@]}"')
    expected = {"moldau doct": "doctor", "moldau topic cr": "create", "moldau --json topic create x --par": "--partitions"}
    for typed, completed in expected.items():
        equal(run("bash", "-c", script, "bash", *typed.split()).strip(), completed, typed)


class Debian:
    """A clean Debian 12 chroot, without an init process, on its own host."""
    def __init__(self, world):
        self.inside = world.network.inside(2)
        pristine = ROOT / "build" / "debian-root"
        if not (pristine / "etc/debian_version").exists():
            shutil.rmtree(pristine, ignore_errors=True)
            run("debootstrap", "--variant=minbase", "--include=systemd-standalone-sysusers", "bookworm", pristine,
                seconds=900)
        self.root = world.directory / "debian"
        run("cp", "-a", pristine, self.root)

    def run(self, *args, **options):
        return run("chroot", self.root, *args, environment={"DEBIAN_FRONTEND": "noninteractive"}, **options)

    def install(self, package):
        shutil.copy(package, self.root / "tmp/moldau.deb")
        self.run("dpkg", "--force-confold", "--install", "/tmp/moldau.deb")

    @contextlib.contextmanager
    def service(self):
        """Approximates how systemd runs the unit."""
        unit = (self.root / "lib/systemd/system/moldau.service").read_text()
        start, = re.findall(r"^ExecStart=(.*)$", unit, re.M)
        user, = re.findall(r"^User=(.*)$", unit, re.M)
        state, = re.findall(r"^StateDirectory=(.*)$", unit, re.M)
        self.run("install", "--directory", f"--owner={user}", "--mode=750", f"/var/lib/{state}")
        log = self.root / "tmp/log"
        with open(log, "wb") as output, subprocess.Popen(
            [*self.inside, "chroot", f"--userspec={user}:{user}", self.root, *start.split()], stdout=output,
                stderr=output) as process:
            try:
                eventually(lambda: ": ready" in log.read_text() or process.poll(), "the node is ready")
                check(process.poll() is None, log.read_text())
                yield [*self.inside, "chroot", self.root, "moldau"]
            finally:
                process.terminate()
                equal(process.wait(TIMEOUT), 0, "the node's exit code")


def build_upgrade(world, package):
    """Rebuilds the package with a later version and an extra configuration line."""
    directory = world.directory / "newer"
    run("dpkg-deb", "--raw-extract", package, directory)
    control = directory / "DEBIAN/control"
    control.write_text(re.sub(r"^Version: .*$", "Version: 99.0", control.read_text(), flags=re.M))
    with open(directory / CONFIGURATION, "a") as configuration:
        configuration.write("\n# new in 99.0\n")
    run("dpkg-deb", "--root-owner-group", "-Zgzip", "--build", directory, world.directory / "newer.deb")
    return world.directory / "newer.deb"


@pytest.mark.qualify("bootstrapping Debian takes minutes")
def test_package_lifecycle(world):
    """Install, start, upgrade, remove and purge on a clean Debian system."""
    debian, package = Debian(world), world.package("moldau_*.deb", "deb")
    debian.install(package)
    check("moldau" in debian.run("getent", "passwd", "moldau"), "there is no user moldau")
    configuration, data = debian.root / CONFIGURATION, debian.root / "var/lib/moldau"
    with debian.service() as moldau:
        run(*moldau, "topic", "create", "kept")
        run("bash", "-c", 'echo hello | "$@"', "bash", *moldau, "produce", "kept")
        listening = run(*debian.inside, "ss", "--listening", "--tcp", "--numeric")
        equal(set(re.findall(r"(\S+):(?:9092|9644)\s", listening)), {"127.0.0.1"}, "the addresses that it listens on")

    configuration.write_text(configuration.read_text() + "num.partitions=5\n")
    debian.install(build_upgrade(world, package))
    check("num.partitions=5" in configuration.read_text(), "the upgrade overwrote the modified configuration")
    with debian.service() as moldau:
        equal(run(*moldau, "consume", "kept", "--from-beginning", "--until-end"), "hello\n", "the records")
        run(*moldau, "topic", "create", "five")
        check(re.search(r"^five +5\b", run(*moldau, "topic", "list"), re.M), "the modified configuration was not applied")

    debian.run("dpkg", "--remove", "moldau")
    check(not (debian.root / PROGRAM).exists() and configuration.exists() and any(data.iterdir()),
          "remove must leave the configuration and the data")
    debian.run("dpkg", "--purge", "moldau")
    leftovers = run("find", debian.root, "-xdev", "-name", "*moldau*", "-not", "-path", "*/tmp/*").split()
    equal(leftovers, [], "the files left after purge")


@pytest.mark.qualify("it needs strace")
def test_allowed_calls(world):
    """The unit's SystemCallFilter allows every system call that a busy node makes."""
    calls, program = world.directory / "calls", world.directory / "traced"
    program.write_text(f'#!/bin/sh\nexec strace --follow-forks --quiet=all --output={calls} {moldau_binary()} "$@"\n')
    program.chmod(0o755)
    node = Node("moldau", world.directory / "traced-node", world.port + 20, program=program)
    node.start()
    for command in ("topic create traced", "group list", "doctor", "topic delete traced -y"):
        subprocess.run([moldau_binary(), "-b", node.bootstrap, *command.split()], stdout=subprocess.DEVNULL, timeout=TIMEOUT)
    os.kill(int(run("pgrep", "--parent", node.process.pid)), signal.SIGTERM)
    node.stop()
    used = set(re.findall(r"^\d+ +(\w+)\(", calls.read_text(), re.M))
    check("pwritev2" in used, f"strace saw only {used}")
    used |= {"adjtimex", "clock_adjtime"}  # used periodically to check clock synchronization
    unit = (ROOT / "packaging/debian/moldau.service").read_text()
    allowed = set()
    for line in re.findall(r"^SystemCallFilter=(.*)$", unit, re.M):
        named = functools.reduce(set.union, (expand_syscalls(name) for name in line.strip("~").split()), set())
        allowed = allowed - named if line[0] == "~" else allowed | named
    equal(used - allowed, set(), "calls that the unit forbids")


@functools.cache
def expand_syscalls(name):
    """Expands a systemd system call group, such as @system-service, or a single call name, into a set of calls."""
    if name[0] != "@":
        return {name}
    listed = [line.strip() for line in run("systemd-analyze", "syscall-filter", name).splitlines()[1:]]
    return functools.reduce(set.union, (expand_syscalls(entry) for entry in listed if entry and entry[0] != "#"), set())
