"""The programs that the benchmarks of queues run."""
import json
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
RELEASE = ROOT / "build" / "release"
MOLDAU = RELEASE / "moldau"
LOAD = RELEASE / "bench" / "moldau_load"
SHARE_LOAD = RELEASE / "bench" / "moldau_share_load"


def build():
    run("ninja", "-C", RELEASE, "--quiet", *(program.name for program in (MOLDAU, LOAD, SHARE_LOAD)))


def run(*command, timeout=600):
    """Returns what the program printed. A failure ends the benchmark."""
    done = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, text=True, timeout=timeout)
    if done.returncode:
        raise SystemExit(f"bench: {' '.join(map(str, command))} failed: {done.stdout}")
    return done.stdout


def write(server, topic, records, *more):
    """Writes at least so many records of 100 bytes, in batches of 100. Returns how many."""
    done = json.loads(run(LOAD, "produce", "--server", server, "--topic", topic, "--connections", 1, "--records", 100, "--acks", -1,
                          "--seconds", 600, "--limit-records", records, *more))
    if done["errors"]:
        raise SystemExit(f"bench: {done['errors']} writes to {topic} failed")
    return done["records"]
