"""Runs one stage of the qualification within its time limit."""
import contextlib
import datetime
import os
import pathlib
import signal
import subprocess
import time

from tests.harness import processes
from tests.qualification import ledger, page

ROOT = pathlib.Path(__file__).resolve().parents[2]
CLEANUP_SECONDS = 30


def git(*arguments):
    """Ignores the ledger and its page, so that committing them does not outdate their own rows."""
    ignored = [f":!{path.relative_to(ROOT)}" for path in (ledger.PATH, page.PATH)]
    return subprocess.check_output(["git", *arguments, "--", ".", *ignored], cwd=ROOT, text=True).strip()


def current_commit():
    return git("log", "-1", "--format=%H")[:8] + ("-modified" if git("status", "--porcelain") else "")


def today():
    return datetime.datetime.now(datetime.UTC).strftime("%F")


def execute(command, seed, log, seconds):
    """Returns the exit code, or None after the time limit. Then ends the command's process group."""
    print(f"$ {command.replace('$SEED', str(seed))}", file=log, flush=True)
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("MOLDAU_", "PYTEST_", "GTEST_"))} | {"SEED": str(seed)}
    process = subprocess.Popen(["bash", "-euo", "pipefail", "-c", command], cwd=ROOT, env=environment, stdin=subprocess.DEVNULL,
                               stdout=log, stderr=log, process_group=0)
    try:
        return process.wait(seconds)
    except subprocess.TimeoutExpired:
        return None
    finally:
        with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(process.pid, signal.SIGINT)
            process.wait(CLEANUP_SECONDS)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)


def run(name, commands, seed, log_path, seconds=600):
    """Returns the ledger's row. A command without a closing line, such as a build, counts as one check, and the later
    commands depend on it. After failed tests, they still run.
    """
    commit, started, result, total = current_commit(), time.monotonic(), "green", dict.fromkeys(ledger.COUNTS, 0)
    with open(log_path, "w") as log, open(log_path, errors="replace") as output, processes.kill_on_exit("QUALIFICATION_STAGE"):
        for command in commands:
            code = execute(command, seed, log, started + seconds - time.monotonic())
            counts = ledger.counts_in(output.read())
            has_tests = any(counts.values())
            counts["passed"] += code == 0 and not has_tests
            counts["failed"] = max(counts["failed"], int(code != 0))
            total = {key: total[key] + counts[key] for key in total}
            if counts["failed"]:
                result = "timeout" if code is None else "red"
                if code is None or not has_tests:
                    break
    if current_commit() != commit:
        commit = f"{commit[:8]}-modified"
    return ledger.Row(today(), name, commit, seed if "SEED" in "".join(commands) else "-",
                      f"{(time.monotonic() - started) / 60:.1f}", **total, result=result)
