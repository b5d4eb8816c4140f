"""Runs the moldau command, from a script or at a terminal."""
import json
import os
import pty
import shlex
import subprocess

from tests.harness.checks import TIMEOUT, check
from tests.harness.node import moldau_binary


def run(arguments, lines="", code=0, **options):
    """Runs a command line, which is split as by a shell, and checks its exit code."""
    result = subprocess.run([moldau_binary().resolve(), *shlex.split(arguments)], input=lines, capture_output=True, text=True,
                            timeout=TIMEOUT, **options)
    check(result.returncode == code, f"moldau {arguments}: {result}")
    return result


def moldau(world, arguments, lines="", code=0):
    return run(f"-b {world.bootstrap} {arguments}", lines, code)


def as_json(world, arguments, **options):
    return json.loads(moldau(world, f"--json {arguments}", **options).stdout)


def at_terminal(arguments, answer):
    """Types `answer` at the command's prompt. Returns the exit code, and what the terminal showed before the answer."""
    ours, theirs = pty.openpty()
    with subprocess.Popen([moldau_binary(), *shlex.split(arguments)], stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        shown = b""
        while not shown.endswith(b"[y/N] "):
            shown += os.read(ours, 4096)  # raises if the command exits without asking
        os.write(ours, f"{answer}\n".encode())
        code = process.wait(TIMEOUT)
    os.close(ours)
    return code, shown.decode()
