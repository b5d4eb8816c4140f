"""Runs the cases of a test suite. A case is a function that raises an exception if its title is not true.

@case("area: title") declares a case. Cases run in the order of their declaration. The run prints each result, and ends with
`NAME: N passed, N failed`.
"""
import fnmatch
import pathlib
import sys
import time
import traceback

CASES = []


class Skipped(Exception):
    """A case raises it if it cannot run here. The reason is printed, and the case counts neither as passed nor as failed."""


class Case:
    def __init__(self, title, function):
        self.title = title
        self.function = function


def case(title):
    def declare(function):
        CASES.append(Case(title, function))
        return function
    return declare


def check(condition, text):
    if not condition:
        raise AssertionError(text)


def equal(seen, wanted, what):
    if seen != wanted:
        raise AssertionError(f"{what}:\n  wanted {shortened(wanted)}\n  seen   {shortened(seen)}")


def shortened(value, characters=1500):
    text = repr(value) if not isinstance(value, str) else value
    return text if len(text) <= characters else text[:characters] + f"... ({len(text)} characters)"


def eventually(question, what, seconds=30):
    """Calls `question` until its result is true, and returns that result. `what` describes the expected state."""
    deadline = time.monotonic() + seconds
    while True:
        answer = question()
        if answer:
            return answer
        if time.monotonic() > deadline:
            raise AssertionError(f"not true after {seconds} s: {what}")
        time.sleep(0.1)


def run(name, world, patterns=(), report=None):
    """Runs the cases whose title contains one of the patterns. Returns the exit code for the process."""
    passed, failed, lines = 0, 0, []
    for each in CASES:
        if patterns and not any(p in each.title or fnmatch.fnmatch(each.title, p) for p in patterns):
            continue
        started = time.monotonic()
        try:
            each.function(world)
            passed += 1
            state = "ok    "
            reason = ""
        except Skipped as why:
            state, reason = "skipped", str(why)
        except Exception as error:  # the other cases still run
            failed += 1
            state = "FAILED"
            reason = f"{error}" if isinstance(error, AssertionError) else traceback.format_exc(limit=-4)
        print(f"{state} {time.monotonic() - started:5.1f} s  {each.title}", flush=True)
        if reason:
            print("    " + reason.rstrip().replace("\n", "\n    "), flush=True)
        lines.append(f"{state.strip()}\t{each.title}\n")
    if report:
        pathlib.Path(report).write_text("".join(lines))
    print(f"{name}: {passed} passed, {failed} failed", flush=True)
    return 1 if failed or not passed else 0


def use_client_environment():
    """Installs the clients if necessary, and restarts the program in their Python environment."""
    import os
    import subprocess
    root = pathlib.Path(__file__).resolve().parents[2]
    python = root / "build" / "clients" / "python" / "bin" / "python"
    if pathlib.Path(sys.prefix) != python.parents[1]:
        if subprocess.run([root / "tests" / "clients" / "install"]).returncode:
            print("clients: 0 passed, 1 failed")
            sys.exit(1)
        os.execv(python, [str(python), *sys.argv])
