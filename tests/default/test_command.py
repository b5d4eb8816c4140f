"""The moldau command with a full disk or a closed pipe as its output, without a group coordinator, and with newer groups."""
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

from harness.clients import Record
from harness.node import Node, moldau_binary
from harness.runner import case, check, equal, eventually


def consume(world, *args, stdout=subprocess.PIPE):
    return subprocess.run([moldau_binary(), "consume", "-b", world.bootstrap, *args], stdout=stdout, stderr=subprocess.PIPE, text=True, timeout=60)


@case("command: consume fails if its output cannot be written, and commits only offsets of written records")
def full_output(world):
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


@case("command: consume ends without an error if the reader closes the pipe")
def reader_leaves(world):
    world.create("half-read")
    world.client("librdkafka").produce(world.bootstrap, "half-read", [Record(None, b"x" * 100) for _ in range(20000)])
    for more in ("", "-g half-read-group"):
        done = subprocess.run(f"set -o pipefail; {moldau_binary()} consume half-read -b {world.bootstrap} --from-beginning -n 20000 {more} | head -1",
                              shell=True, executable="/bin/bash", capture_output=True, text=True, timeout=60)
        equal((done.returncode, done.stdout, done.stderr), (0, "x" * 100 + "\n", ""), f"with {more or 'no group'}")


@case("command: without a group coordinator, consume fails within its timeout and says what to do")
def no_coordinator(world):
    node = Node("moldau", world.node.folder / "no-coordinator", world.node.port + 10, {"offsets.topic.replication.factor": "3"})
    node.start()
    try:
        subprocess.run([moldau_binary(), "topic", "create", "t", "-b", node.bootstrap], check=True, stdout=subprocess.DEVNULL)
        started = time.monotonic()
        done = subprocess.run([moldau_binary(), "consume", "t", "-g", "g", "-e", "--timeout", "2s", "-b", node.bootstrap],
                              capture_output=True, text=True, timeout=60)
        check(time.monotonic() - started < 10, "the command did not end in time")
        equal((done.returncode, done.stdout), (1, ""), f"exit code and output: {done.stderr}")
        check("COORDINATOR_NOT_AVAILABLE" in done.stderr and "offsets.topic.replication.factor=1" in done.stderr, done.stderr)
    finally:
        node.kill()


@case("command: describing a group that does not exist says so")
def no_such_group(world):
    done = subprocess.run([moldau_binary(), "group", "describe", "nobody", "-b", world.bootstrap], capture_output=True, text=True, timeout=60)
    equal(done.returncode, 1, f"exit code: {done.stderr}")
    check("GROUP_ID_NOT_FOUND" in done.stderr, done.stderr)


@case("command: a member for which the group has no partition ends when it is idle")
def left_without_partition(world):
    from confluent_kafka import Consumer
    world.create("one-partition")
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "crowded", "client.id": "a"})
    consumer.subscribe(["one-partition"])
    eventually(lambda: consumer.poll(0.1) is None and consumer.assignment(), "the first member has the partition")
    late = subprocess.Popen([moldau_binary(), "consume", "one-partition", "-g", "crowded", "--idle", "1s", "--client-id", "z", "-b", world.bootstrap],
                            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        eventually(lambda: consumer.poll(0.1) is None and late.poll() is not None, "the second member has ended", 40)
        equal(late.returncode, 0, "its exit code")
    finally:
        late.kill()
        consumer.close()


@case("command: list, describe, seek and delete work with a consumer group of Apache Kafka (KIP-848)")
def consumer_group(world):
    from confluent_kafka import Consumer
    kafka = Node("kafka", world.node.folder / "consumer-group", world.node.port + 10)

    def group(*words):
        done = subprocess.run([moldau_binary(), "group", *words, "--json", "-b", kafka.bootstrap], capture_output=True, text=True, timeout=60)
        return json.loads(done.stdout or done.stderr)

    kafka.start()
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap, "group.id": "newer", "group.protocol": "consumer", "enable.auto.commit": False})
    try:
        subprocess.run([moldau_binary(), "topic", "create", "orders", "-p", "2", "-b", kafka.bootstrap], check=True, stdout=subprocess.DEVNULL)
        world.client("librdkafka").produce(kafka.bootstrap, "orders", [Record(None, b"x", partition=1) for _ in range(5)])
        consumer.subscribe(["^ord.*"])
        eventually(lambda: consumer.poll(0.1) is None and len(consumer.assignment()) == 2, "the consumer has both partitions")

        equal(group("list"), [{"group": "newer", "state": "Stable", "type": "consumer", "protocol_type": "consumer"}], "the list")
        described = group("describe", "newer")
        member = described["members"][0]
        equal((described["state"], described["assignor"], described["epoch"] >= member["epoch"] > 0), ("Stable", "uniform", True), described)
        equal((member["protocol"], member["assignment"], member["target"]), ("consumer", {"orders": [0, 1]}, {"orders": [0, 1]}), member)
        check("ord.*" in member["topic_regex"], member)

        check("has 1 member" in group("seek", "newer", "--to-offset", "3", "--topic", "orders:1")["error"]["message"], "seek is not refused")
        equal(group("delete", "newer", "-y")["error"]["name"], "NON_EMPTY_GROUP", "the answer to delete")
        consumer.close()
        equal(group("seek", "newer", "--to-offset", "3", "--topic", "orders:1")["offsets"][0]["after"], 3, "the new offset")
        described = group("describe", "newer")
        equal((described["state"], described["members"], described["partitions"][0]["lag"]), ("Empty", [], 2), described)
        equal(group("delete", "newer", "-y"), {"group": "newer", "deleted": True}, "the answer to delete")
        equal(group("list"), [], "the list at the end")
    finally:
        kafka.kill()


@case("command: dev runs a broker of its own for each test, and leaves nothing")
def dev(world):
    if world.node.target == "kafka":
        return
    def folders():
        return {path for place in ("/dev/shm", tempfile.gettempdir()) for path in pathlib.Path(place).glob("moldau-dev-*")}
    before = folders()
    brokers = [subprocess.Popen([moldau_binary(), "dev"], stdout=subprocess.PIPE, text=True) for _ in range(2)]
    addresses = [broker.stdout.readline().strip() for broker in brokers]
    check(addresses[0] != addresses[1], f"both are at {addresses[0]}")
    client = world.client("librdkafka")
    for address in addresses:
        client.produce(address, "tried", [Record(b"k", address.encode())])
        equal([r.value for r in client.consume(address, "tried", 1, group="testers")], [address.encode()], "what the broker has")
    for broker in brokers:
        broker.terminate()
        equal(broker.wait(10), 0, "its exit code")
    # Its parent is killed.
    parent = subprocess.Popen([sys.executable, "-c", f"import subprocess, time; subprocess.Popen([{str(moldau_binary())!r}, 'dev']); time.sleep(60)"],
                              stdout=subprocess.PIPE, text=True)
    parent.stdout.readline()
    parent.kill()
    parent.wait()
    eventually(lambda: folders() <= before, "the folders are gone")
    # Its parent has ended before it starts.
    script = subprocess.Popen(["sh", "-c", f"(sleep 0.5; exec {moldau_binary()} dev) 2>&1 &"], stdout=subprocess.PIPE, text=True, start_new_session=True)
    said = script.stdout.readline()
    with contextlib.suppress(ProcessLookupError):
        os.killpg(script.pid, signal.SIGKILL)
    check("has ended" in said, f"it goes on: {said}")
