"""Members and settings of share groups. `world` is anything with the `bootstrap` address of a cluster."""
import json
import subprocess

from harness import apache_kafka
from harness.clients import BUILT
from harness.node import moldau_binary
from harness.runner import equal


def worker(world, topic, group, idle_ms=1500, output=subprocess.PIPE):
    """Starts a member; its lines are `DELIVERY VALUE`."""
    options = json.dumps({"bootstrap": world.bootstrap, "topic": topic, "group": group, "idle_ms": idle_ms})
    command = apache_kafka.java("ShareWorker", options, jvm=apache_kafka.SMALL_JVM, level="ERROR", classpath=[BUILT / "java"])
    process = subprocess.Popen(command, stdout=output, stderr=subprocess.DEVNULL, text=True)
    if output == subprocess.PIPE:
        equal(process.stdout.readline(), "subscribed\n", "the member's first line")
    return process


def begin_at_first(world, group, *more):
    settings = [word for setting in ["share.auto.offset.reset=earliest", *more] for word in ("--set", setting)]
    equal(moldau(world, "group", "alter", group, *settings)[0]["changed_settings"], 1 + len(more), "settings of the group")


def moldau(world, *arguments):
    done = subprocess.run([moldau_binary(), *arguments, "-b", world.bootstrap, "--json"], capture_output=True, text=True, timeout=60)
    equal(done.returncode, 0, f"exit code of {arguments}: {done.stderr}")
    return [json.loads(line) for line in done.stdout.splitlines()]
