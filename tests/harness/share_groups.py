"""Share group members and configs. `world` can be any object with a `bootstrap` address."""
import json
import subprocess

from tests.harness import apache_kafka
from tests.harness.checks import TIMEOUT, equal
from tests.harness.clients import BUILT
from tests.harness.node import moldau_binary


def worker(world, topic, group, output=subprocess.PIPE):
    """Starts a member that prints `DELIVERY VALUE` lines. It leaves the group once stdin is closed and it has been
    idle for a second.
    """
    options = json.dumps({"bootstrap": world.bootstrap, "topic": topic, "group": group})
    command = apache_kafka.java("ShareWorker", options, jvm=apache_kafka.SMALL_JVM, level="ERROR", classpath=[BUILT / "java"])
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=subprocess.DEVNULL, text=True)


def deliveries(world, topic, group, count):
    """Runs a member until it has received `count` deliveries. Returns their lines, plus any that immediately follow."""
    with worker(world, topic, group) as member:
        lines = [member.stdout.readline() for _ in range(count)]
        member.stdin.close()
        return "".join([*lines, *member.stdout]).splitlines()


def start_from_earliest(world, group, *more):
    settings = [arg for setting in ["share.auto.offset.reset=earliest", *more] for arg in ("--set", setting)]
    equal(moldau(world, "group", "alter", group, *settings)[0]["changed_settings"], 1 + len(more), "changed group configs")


def moldau(world, *arguments):
    result = subprocess.run([moldau_binary(), *arguments, "-b", world.bootstrap, "--json"], capture_output=True, text=True, timeout=TIMEOUT)
    equal(result.returncode, 0, f"exit code of {arguments}: {result.stderr}")
    return [json.loads(line) for line in result.stdout.splitlines()]
