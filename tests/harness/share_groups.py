"""Members and settings of share groups. `world` is anything with the `bootstrap` address of a cluster."""
import json
import subprocess

from tests.harness import apache_kafka
from tests.harness.checks import TIMEOUT, equal
from tests.harness.clients import BUILT
from tests.harness.node import moldau_binary


def worker(world, topic, group, output=subprocess.PIPE):
    """Starts a member; its lines are `DELIVERY VALUE`. It leaves the group when its input ends and it has been idle for a second."""
    options = json.dumps({"bootstrap": world.bootstrap, "topic": topic, "group": group})
    command = apache_kafka.java("ShareWorker", options, jvm=apache_kafka.SMALL_JVM, level="ERROR", classpath=[BUILT / "java"])
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=subprocess.DEVNULL, text=True)


def deliveries(world, topic, group, count):
    """Runs a member until it has had `count` deliveries. Returns the lines of these, and of those that follow at once."""
    with worker(world, topic, group) as member:
        lines = [member.stdout.readline() for _ in range(count)]
        member.stdin.close()
        return "".join([*lines, *member.stdout]).splitlines()


def begin_at_first(world, group, *more):
    settings = [word for setting in ["share.auto.offset.reset=earliest", *more] for word in ("--set", setting)]
    equal(moldau(world, "group", "alter", group, *settings)[0]["changed_settings"], 1 + len(more), "settings of the group")


def moldau(world, *arguments):
    done = subprocess.run([moldau_binary(), *arguments, "-b", world.bootstrap, "--json"], capture_output=True, text=True, timeout=TIMEOUT)
    equal(done.returncode, 0, f"exit code of {arguments}: {done.stderr}")
    return [json.loads(line) for line in done.stdout.splitlines()]
