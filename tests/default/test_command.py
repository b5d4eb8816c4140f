"""The moldau command with a full disk or a closed pipe as its output, and without a group coordinator."""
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
from tests.harness.node import moldau_binary


def consume(world, *args, stdout=subprocess.PIPE):
    return subprocess.run([moldau_binary(), "consume", "-b", world.bootstrap, *args], stdout=stdout, stderr=subprocess.PIPE, text=True, timeout=TIMEOUT)


def test_full_output(world):
    """Consume fails if its output cannot be written, and commits only offsets of written records."""
    world.create("to-nowhere")
    world.client("librdkafka").produce(world.bootstrap, "to-nowhere", [Record(None, b"x" * 100) for _ in range(3000)])
    with open("/dev/full", "w") as full:
        for more in (["-e"], ["-e", "-g", "into-the-full"]):
            done = consume(world, "to-nowhere", "--from-beginning", *more, stdout=full)
            equal(done.returncode, 1, f"the exit code of {more}: {done.stderr}")
            check("No space left" in done.stderr, f"{more} said {done.stderr}")
    done = consume(world, "to-nowhere", "--from-beginning", "-e", "-g", "into-the-full")
    equal((done.returncode, len(done.stdout.splitlines())), (0, 3000), f"records of the group: {done.stderr}")
    again = consume(world, "to-nowhere", "--idle", "4s", "-g", "into-the-full")
    equal((again.returncode, again.stdout), (0, ""), f"records after the commit: {again.stderr}")


def test_reader_leaves(world):
    """Consume ends without an error if the reader closes the pipe."""
    world.create("half-read")
    world.client("librdkafka").produce(world.bootstrap, "half-read", [Record(None, b"x" * 100) for _ in range(20000)])
    for more in ("", "-g half-read-group"):
        done = subprocess.run(f"set -o pipefail; {moldau_binary()} consume half-read -b {world.bootstrap} --from-beginning -n 20000 {more} | head -1",
                              shell=True, executable="/bin/bash", capture_output=True, text=True, timeout=TIMEOUT)
        equal((done.returncode, done.stdout, done.stderr), (0, "x" * 100 + "\n", ""), f"with {more or 'no group'}")


def test_no_coordinator(world):
    """Without a group coordinator, consume fails within its timeout and says what to do."""
    world.node = world.start_node(offsets_topic_replication_factor=3)
    world.create("t")
    done = consume(world, "t", "-g", "g", "-e", "--timeout", "5s")
    equal((done.returncode, done.stdout), (1, ""), f"exit code and output: {done.stderr}")
    check("COORDINATOR_NOT_AVAILABLE" in done.stderr and "offsets.topic.replication.factor=1" in done.stderr, done.stderr)


def test_no_such_group(world):
    """Describing a group that does not exist says so."""
    done = subprocess.run([moldau_binary(), "group", "describe", "nobody", "-b", world.bootstrap], capture_output=True, text=True, timeout=TIMEOUT)
    equal(done.returncode, 1, f"exit code: {done.stderr}")
    check("GROUP_ID_NOT_FOUND" in done.stderr, done.stderr)


def test_left_without_partition(world):
    """A member for which the group has no partition ends when it is idle."""
    world.create("one-partition")
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "crowded", "client.id": "a"})
    consumer.subscribe(["one-partition"])
    eventually(lambda: consumer.poll(0.1) is None and consumer.assignment(), "the first member has the partition")
    late = subprocess.Popen([moldau_binary(), "consume", "one-partition", "-g", "crowded", "--idle", "1s", "--client-id", "z", "-b", world.bootstrap],
                            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        eventually(lambda: consumer.poll(0.1) is None and late.poll() is not None, "the second member has ended")
        equal(late.returncode, 0, "its exit code")
    finally:
        late.kill()
        consumer.close()


def folder_of(pid):
    """Returns the folder of a running `moldau dev`."""
    for descriptor in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if found := re.match(r".*/moldau-dev-[^/]*", os.readlink(descriptor)):
                return pathlib.Path(found[0])
    raise AssertionError(f"process {pid} has no file of a folder moldau-dev-* open")


@pytest.mark.moldau_only("it starts Moldau itself")
def test_dev(world):
    """Dev runs a broker of its own for each test, and leaves nothing."""
    brokers = [subprocess.Popen([moldau_binary(), "dev"], stdout=subprocess.PIPE, text=True) for _ in range(2)]
    addresses = [broker.stdout.readline().strip() for broker in brokers]
    check(addresses[0] != addresses[1], f"both are at {addresses[0]}")
    folders = [folder_of(broker.pid) for broker in brokers]
    client = world.client("librdkafka")
    for address in addresses:
        client.produce(address, "tried", [Record(b"k", address.encode())])
        equal([r.value for r in client.consume(address, "tried", 1, group="testers")], [address.encode()], "what the broker has")
    for broker in brokers:
        broker.terminate()
        equal(broker.wait(TIMEOUT), 0, "its exit code")
    # Its parent is killed.
    parent = subprocess.Popen([sys.executable, "-c", f"import subprocess, time; print(subprocess.Popen([{str(moldau_binary())!r}, 'dev']).pid, flush=True); time.sleep({TIMEOUT})"],
                              stdout=subprocess.PIPE, text=True)
    pid, _ = sorted((parent.stdout.readline().strip() for _ in range(2)), key=str.isdigit, reverse=True)
    folders.append(folder_of(pid))
    parent.kill()
    parent.wait()
    eventually(lambda: not any(folder.exists() for folder in folders), "the folders are gone")
    # Its parent has ended before it starts.
    script = subprocess.Popen(["sh", "-c", f"(while kill -0 $$ 2>/dev/null; do sleep 0.05; done; exec {moldau_binary()} dev) 2>&1 &"],
                              stdout=subprocess.PIPE, text=True, start_new_session=True)
    script.wait()
    said = script.stdout.readline()
    with contextlib.suppress(ProcessLookupError):
        os.killpg(script.pid, signal.SIGKILL)
    check("has ended" in said, f"it goes on: {said}")


def test_relative_directories(world):
    """Kafka's tools accept only absolute paths, so the node goes by those. cordoned.log.dirs is spelled as log.dirs is."""
    node = world.node = world.start_node(log_dirs="first,second", cordoned_log_dirs="first")
    world.create("orders")
    first, second = (node.folder.resolve() / name for name in ("first", "second"))
    equal([node.metric("moldau_log_directory_cordoned", directory=each) for each in (first, second)], [1, 0], "what is cordoned")
    subprocess.run([moldau_binary(), "directory", "move", "-b", world.bootstrap, "orders", "0", second], check=True, timeout=TIMEOUT)
