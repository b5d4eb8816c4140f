"""Programs used by the queue benchmarks."""
import json
import pathlib
import subprocess

import packaged

ROOT = pathlib.Path(__file__).resolve().parents[2]
MOLDAU = packaged.BUILD / "moldau"
LOAD = packaged.BUILD / "bench" / "moldau_load"
SHARE_LOAD = packaged.BUILD / "bench" / "moldau_share_load"


def build():
    packaged.build(LOAD.name, SHARE_LOAD.name)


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
