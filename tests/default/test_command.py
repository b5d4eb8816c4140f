"""The moldau CLI when its output is a full disk or a closed pipe, and when there is no group coordinator."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys

import pytest
from confluent_kafka import Consumer

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record
from tests.harness.command import run
from tests.harness.node import moldau_binary


def consume(world, *args, stdout=subprocess.PIPE):
    return subprocess.run([moldau_binary(), "consume", "-b", world.bootstrap, *args], stdout=stdout, stderr=subprocess.PIPE, text=True, timeout=TIMEOUT)


def test_consume_to_full_disk(world):
    """`moldau consume` fails if it cannot write its output, and commits offsets only for records that it wrote."""
    world.create("to-nowhere")
    world.client("librdkafka").produce(world.bootstrap, "to-nowhere", [Record(None, b"x" * 100) for _ in range(3000)])
    with open("/dev/full", "w") as full:
        for extra_args in (["-e"], ["-e", "-g", "into-the-full"]):
            result = consume(world, "to-nowhere", "--from-beginning", *extra_args, stdout=full)
            equal(result.returncode, 1, f"the exit code of {extra_args}: {result.stderr}")
            check("No space left" in result.stderr, f"{extra_args} printed {result.stderr}")
    result = consume(world, "to-nowhere", "--from-beginning", "-e", "-g", "into-the-full")
    equal((result.returncode, len(result.stdout.splitlines())), (0, 3000), f"records consumed by the group: {result.stderr}")
    second_run = consume(world, "to-nowhere", "--idle", "4s", "-g", "into-the-full")
    equal((second_run.returncode, second_run.stdout), (0, ""), f"records after the commit: {second_run.stderr}")


def test_consume_to_closed_pipe(world):
    """`moldau consume` exits without an error if the reader closes the pipe."""
    world.create("half-read")
    world.client("librdkafka").produce(world.bootstrap, "half-read", [Record(None, b"x" * 100) for _ in range(20000)])
    for extra_args in ("", "-g half-read-group"):
        result = subprocess.run(f"set -o pipefail; {moldau_binary()} consume half-read -b {world.bootstrap} --from-beginning -n 20000 {extra_args} | head -1",
                                shell=True, executable="/bin/bash", capture_output=True, text=True, timeout=TIMEOUT)
        equal((result.returncode, result.stdout, result.stderr), (0, "x" * 100 + "\n", ""), f"with {extra_args or 'no group'}")


@pytest.mark.parametrize("command,code", [("dump", 1), ("verify", 4)])
def test_log_file_that_is_a_fifo(world, command, code):
    os.mkfifo(segment := world.directory / f"{0:020}.log")
    result = run(f"log {command} {segment}", code=code)
    check("not a regular file" in result.stdout + result.stderr, result)


def test_no_coordinator(world):
    """Without a group coordinator, `moldau consume` fails within its timeout and suggests a fix."""
    world.node = world.start_node(offsets_topic_replication_factor=3)
    world.create("t")
    result = consume(world, "t", "-g", "g", "-e", "--timeout", "5s")
    equal((result.returncode, result.stdout), (1, ""), f"exit code and output: {result.stderr}")
    check("COORDINATOR_NOT_AVAILABLE" in result.stderr and "offsets.topic.replication.factor=1" in result.stderr, result.stderr)


def test_no_such_group(world):
    """Describing a nonexistent group reports GROUP_ID_NOT_FOUND."""
    result = subprocess.run([moldau_binary(), "group", "describe", "nobody", "-b", world.bootstrap], capture_output=True, text=True, timeout=TIMEOUT)
    equal(result.returncode, 1, f"exit code: {result.stderr}")
    check("GROUP_ID_NOT_FOUND" in result.stderr, result.stderr)


def test_consume_with_empty_assignment(world):
    """A member with an empty assignment exits after the idle timeout."""
    world.create("one-partition")
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "crowded", "client.id": "a"})
    consumer.subscribe(["one-partition"])
    eventually(lambda: consumer.poll(0.1) is None and consumer.assignment(), "the first member has the partition")
    second_member = subprocess.Popen([moldau_binary(), "consume", "one-partition", "-g", "crowded", "--idle", "1s", "--client-id", "z", "-b", world.bootstrap],
                                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        eventually(lambda: consumer.poll(0.1) is None and second_member.poll() is not None, "the second member has exited")
        equal(second_member.returncode, 0, "exit code")
    finally:
        second_member.kill()
        consumer.close()


def directory_of(pid):
    """Returns the temporary directory of a running `moldau dev`."""
    for descriptor in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if found := re.match(r".*/moldau-dev-[^/]*", os.readlink(descriptor)):
                return pathlib.Path(found[0])
    raise AssertionError(f"process {pid} has no open file in a moldau-dev-* directory")


@pytest.mark.moldau_only("starts the moldau binary directly")
def test_dev(world):
    """Each `moldau dev` runs a separate broker and cleans up on exit."""
    brokers = [subprocess.Popen([moldau_binary(), "dev"], stdout=subprocess.PIPE, text=True) for _ in range(2)]
    addresses = [broker.stdout.readline().strip() for broker in brokers]
    check(addresses[0] != addresses[1], f"both listen on {addresses[0]}")
    directories = [directory_of(broker.pid) for broker in brokers]
    client = world.client("librdkafka")
    for address in addresses:
        client.produce(address, "tried", [Record(b"k", address.encode())])
        equal([r.value for r in client.consume(address, "tried", 1, group="testers")], [address.encode()], "consumed records")
    for broker in brokers:
        broker.terminate()
        equal(broker.wait(TIMEOUT), 0, "exit code")
    # The broker also cleans up when its parent process is killed.
    parent = subprocess.Popen([sys.executable, "-c", f"import subprocess, time; print(subprocess.Popen([{str(moldau_binary())!r}, 'dev']).pid, flush=True); time.sleep({TIMEOUT})"],
                              stdout=subprocess.PIPE, text=True)
    pid, _ = sorted((parent.stdout.readline().strip() for _ in range(2)), key=str.isdigit, reverse=True)
    directories.append(directory_of(pid))
    parent.kill()
    parent.wait()
    eventually(lambda: not any(directory.exists() for directory in directories), "the directories are deleted")
    # The broker does not start if its parent process has already exited.
    script = subprocess.Popen(["sh", "-c", f"(while kill -0 $$ 2>/dev/null; do sleep 0.05; done; exec {moldau_binary()} dev) 2>&1 &"],
                              stdout=subprocess.PIPE, text=True, start_new_session=True)
    script.wait()
    output = script.stdout.readline()
    with contextlib.suppress(ProcessLookupError):
        os.killpg(script.pid, signal.SIGKILL)
    check("has already exited" in output, f"the broker keeps running: {output}")


def test_relative_directories(world):
    """Kafka's tools accept only absolute log directory paths, so the node resolves relative paths. cordoned.log.dirs
    must spell a path the same way as log.dirs.
    """
    node = world.node = world.start_node(log_dirs="first,second", cordoned_log_dirs="first")
    world.create("orders")
    first, second = (node.directory.resolve() / name for name in ("first", "second"))
    equal([node.metric("moldau_log_directory_cordoned", directory=each) for each in (first, second)], [1, 0], "cordoned directories")
    subprocess.run([moldau_binary(), "directory", "move", "-b", world.bootstrap, "orders", "0", second], check=True, timeout=TIMEOUT)


def test_directory_drain(world):
    """Drained directories can leave log.dirs one after the other, and no record is lost."""
    node = world.node = world.start_node(log_dirs="first,second,third")
    first, second, third = (str(node.directory.resolve() / name) for name in ("first", "second", "third"))

    def moldau(*args, stdin="", code=0):
        result = subprocess.run([moldau_binary(), *args, "-b", world.bootstrap], input=stdin, capture_output=True, text=True, timeout=TIMEOUT)
        equal(result.returncode, code, f"the exit code of {result}")
        return result.stderr if code else result.stdout

    def restart(**properties):
        node.stop()
        node.properties.update({name.replace("_", "."): value for name, value in properties.items()})
        node.start()

    world.create("orders", 6)
    moldau("produce", "orders", "-K", ":", stdin="".join(f"{n}:{n}\n" for n in range(100)))
    check("is not a log directory" in moldau("directory", "drain", "/elsewhere", code=1), "an unknown directory is accepted")
    check("orders-" in moldau("directory", "drain", second, "--dry-run"), "the plan has no partition")
    equal(node.metric("moldau_log_directory_cordoned", directory=second), 0, "the cordon after a dry run")

    output = moldau("directory", "drain", second)
    check("can now be removed from log.dirs" in output and "metadata log" not in output, f"the output: {output}")
    equal(node.metric("moldau_log_directory_cordoned", directory=second), 1, "the cordon")
    restart(log_dirs="first,third")

    output = moldau("directory", "drain", first, "--broker", "1")  # although cordoned.log.dirs still names the removed one
    check(f"mv -T {first} NEW_DIRECTORY" in output, f"the output: {output}")
    check("no other log directory" in moldau("directory", "drain", third, code=1), "the last directory is accepted")
    node.stop()
    os.rename(first, node.directory / "metadata")
    node.properties.update({"log.dirs": "third", "metadata.log.dir": "metadata"})
    node.start()
    moldau(*output.split("remove its cordon: moldau ")[1].split())
    equal(sorted(map(int, moldau("consume", "orders", "--from-beginning", "-e", "-f", "%v").split())), list(range(100)), "the records")
