"""The examples in --help, and the spellings of rpk and kcat (docs/command-line.md)."""
import os
import re
import subprocess

import pytest

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.command import moldau, run
from tests.harness.node import moldau_binary

OFFLINE = {"server", "dev", "log", "storage", "restore", "certificate", "tiers", "profile", "version"}


def examples(command):
    text = run(f"help {command}").stdout
    subcommands = re.findall(r"^  ([a-z-]+) ", text.partition("Subcommands:\n")[2].partition("\n\n")[0], re.M)
    if not subcommands:
        return re.findall(r"^  ([^#\n].*)", text.partition("Examples:\n")[2], re.M)
    return [line for name in subcommands if name not in OFFLINE for line in examples(f"{command} {name}")]


@pytest.mark.moldau_only("needs no broker")
def test_examples_get_as_far_as_connecting(world):
    """The unit tests parse the examples; this also runs each command's own checks of their values."""
    (world.directory / "moldau").symlink_to(moldau_binary().resolve())
    for name in ("orders.jsonl", "saved.jsonl", "order.bin", "password.txt"):
        (world.directory / name).write_text("x\n")
    (world.directory / "old.properties").write_text("security.protocol=SSL\n")
    environment = {**os.environ, "PATH": f"{world.directory}:{os.environ['PATH']}", "MOLDAU_BOOTSTRAP_SERVER": f"127.0.0.1:{world.port}"}
    lines = [line for line in examples("") if not re.search(" -b |--watch|http://", line)]
    check(len(lines) > 50, f"too few examples: {lines}")
    for line in lines:
        line += " --timeout 20ms" + (" --yes" if "topic trim" in line else "")
        result = subprocess.run(line, shell=True, cwd=world.directory, env=environment, input="x\n", capture_output=True,
                                text=True, timeout=TIMEOUT)
        check(result.returncode in (3, 5), f"{line}: {result}")


def test_rpk_and_kcat(world):
    moldau(world, "topic create -c retention.ms=7d orders -p 1")
    eventually(lambda: "orders" in moldau(world, "topic ls").stdout, "the topic exists")
    moldau(world, "topic produce orders -k alice", "a\nb\n")
    moldau(world, "produce -t orders -K: -Z", "bob:c\nbob:\n")
    for arguments, expected in {
        "topic consume orders -n 2": "a\nb\n",
        "topic consume orders -o -2 -n 1": "c\n",
        "topic consume orders -o :end -f '%k %V'": "alice 1\nalice 1\nbob 1\nbob -1\n",
        r"consume -t orders -p 0 -o beginning -c 1 -f '%k=%s %S %%s\n'": "alice=a 1 %s\n",
        "consume -t orders -e": "a\nb\nc\n\n",
    }.items():
        equal(moldau(world, arguments).stdout, expected, arguments)
    check("Leave it out" in moldau(world, "consume -t orders -G hidden -e -q", code=2).stderr, "kcat's -q silently prints nothing")
    check("Read 4 records" in moldau(world, "consume orders -e --quiet").stderr, "--quiet gives a script no count")
    for empty in ("-p '' --all", "--before '' --all"):
        check("is empty" in moldau(world, f"topic trim orders {empty} --yes", code=2).stderr, f"{empty} is accepted")
    moldau(world, "topic trim-prefix orders -o 2 -p 0 --no-confirm")
    equal(run(f"consume orders -e -n 1 --brokers {world.bootstrap}").stdout, "c\n", "the first record after the trim")
    moldau(world, "topic rm orders")
    equal(run("version").stdout, run("--version").stdout, "the version")
