"""Measures the memory and startup time cost of idle partitions. Used by bench/run.

Topics have 1,000 partitions each. Memory is the growth in resident set size once the node is idle after creating
them. The node is then shut down cleanly, and its next startup is timed until the first response.
"""
import pathlib
import subprocess
import time

from tests.harness.node import moldau_binary

TOPIC_PARTITIONS = 1000
RECORDS_PER_PARTITION = 6  # keys hash to random partitions, so six records each leaves few partitions empty


def command(*arguments, stdin=None):
    result = subprocess.run([moldau_binary(), *arguments], input=stdin, capture_output=True, text=True, timeout=600)
    if result.returncode:
        raise SystemExit(f"bench: moldau {' '.join(arguments)} failed: {result.stderr}{result.stdout}")


def create(bootstrap, topic, partitions, settings=()):
    config_args = [argument for setting in settings for argument in ("--set", setting)]
    command("topic", "create", topic, "--partitions", str(partitions), *config_args, "--bootstrap-server", bootstrap)


def produce_sample(bootstrap, topic, partitions):
    lines = "".join(f"key-{n}:value\n" for n in range(partitions * RECORDS_PER_PARTITION))
    command("produce", topic, "--key-separator", ":", "--bootstrap-server", bootstrap, stdin=lines)


def idle_rss_kb(pid, settle_seconds=3):
    time.sleep(settle_seconds)
    lines = pathlib.Path(f"/proc/{pid}/status").read_text().splitlines()
    return int(next(line for line in lines if line.startswith("VmRSS:")).split()[1])


def measure(node, partitions, settings=()):
    """Starts `node` and returns its memory and startup statistics. `settings` are topic configs."""
    node.start()
    try:
        create(node.bootstrap, "warm", 1)
        before_kb = idle_rss_kb(node.process.pid)
        start_time = time.monotonic()
        for number in range(0, partitions, TOPIC_PARTITIONS):
            create(node.bootstrap, f"idle-{number // TOPIC_PARTITIONS}", min(TOPIC_PARTITIONS, partitions - number), settings)
        create_seconds = time.monotonic() - start_time
        after_kb = idle_rss_kb(node.process.pid)
        node.stop(seconds=600)
        startup_seconds = node.start(seconds=600)
        for number in range(0, partitions, TOPIC_PARTITIONS):
            produce_sample(node.bootstrap, f"idle-{number // TOPIC_PARTITIONS}", min(TOPIC_PARTITIONS, partitions - number))
        written_kb = idle_rss_kb(node.process.pid)
        node.stop(seconds=600)
        startup_with_records_seconds = node.start(seconds=600)
        restarted_kb = idle_rss_kb(node.process.pid)
        return {"partitions": partitions, "kib_each": (after_kb - before_kb) / partitions, "made_seconds": create_seconds,
                "start_seconds": startup_seconds, "kib_each_written": (written_kb - before_kb) / partitions,
                "start_with_records_seconds": startup_with_records_seconds, "kib_each_after_start": (restarted_kb - before_kb) / partitions}
    finally:
        node.kill()
