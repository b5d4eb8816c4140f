"""Programs used by the queue benchmarks."""
import json
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
RELEASE = ROOT / "build" / "dev"
MOLDAU = RELEASE / "moldau"
LOAD = RELEASE / "bench" / "moldau_load"
SHARE_LOAD = RELEASE / "bench" / "moldau_share_load"


def build():
    run("ninja", "-C", RELEASE, "--quiet", *(program.name for program in (MOLDAU, LOAD, SHARE_LOAD)))


def run(*command, timeout=600):
    """Returns the program's stdout. Aborts the benchmark on failure."""
    result = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, text=True, timeout=timeout)
    if result.returncode:
        raise SystemExit(f"bench: {' '.join(map(str, command))} failed: {result.stdout}")
    return result.stdout


def write(server, topic, records, *extra_args):
    """Produces at least `records` records of 100 bytes, in batches of 100. Returns the actual count."""
    result = json.loads(run(LOAD, "produce", "--server", server, "--topic", topic, "--connections", 1, "--records", 100, "--acks", -1,
                            "--seconds", 600, "--limit-records", records, *extra_args))
    if result["errors"]:
        raise SystemExit(f"bench: {result['errors']} writes to {topic} failed")
    return result["records"]
