"""`moldau consume` of several topics, of a pattern, and up to a time."""
import queue
import shlex
import subprocess
import threading

import pytest
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.command import as_json, moldau
from tests.harness.node import moldau_binary

JANUARY_1 = 1_704_067_200_000
DAY = 86_400_000


def write(world, topic, *timestamps):
    producer = Producer({"bootstrap.servers": world.bootstrap})
    for timestamp in timestamps:
        producer.produce(topic, b"v", partition=0, timestamp=timestamp)
    equal(producer.flush(TIMEOUT), 0, "unsent records")


def read(world, arguments):
    return " ".join(sorted(moldau(world, f"consume {arguments} -f %t@%o").stdout.split()))


class Follower:
    """A `moldau consume` that keeps running."""

    def __init__(self, world, arguments):
        self.process = subprocess.Popen([moldau_binary(), "consume", "-b", world.bootstrap, "-f", "%t@%o", *shlex.split(arguments)],
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.lines = queue.Queue()
        threading.Thread(target=lambda: [self.lines.put(line.strip()) for line in self.process.stdout], daemon=True).start()

    def next(self):
        return self.lines.get(timeout=TIMEOUT)


def test_topics_patterns_and_times(world):
    for topic in ("eu", "us", "us-old"):
        world.create(topic, 2, retention_ms=-1)
        write(world, topic, *(JANUARY_1 + day * DAY for day in range(3)))
    for arguments, expected in {
        "eu us:0 eu -o -1 -e": "eu@2 us@2",
        "--regex 'eu|us' --until 2024-01-02": "eu@0 us@0",
        "eu --regex 'us.*' --since 2024-01-02 --until 2024-01-03": "eu@1 us-old@1 us@1",
        "eu --until now": "eu@0 eu@1 eu@2",
        "eu --until 2023-01-01": "",
        "eu -p 0 -o 1:2": "eu@1",
        "eu us -g readers --until 2024-01-03": "eu@0 eu@1 us@0 us@1",
    }.items():
        equal(read(world, arguments), expected, arguments)
    equal(read(world, "--regex '.*' -g readers --until now"), "eu@2 us-old@0 us-old@1 us-old@2 us@2", "where the group continues")
    check("Did you mean us-old?" in moldau(world, "consume eu us-odl", code=1).stderr, "no suggestion")
    check("no topic matches" in moldau(world, "consume --regex u -e", code=1).stderr, "a pattern that matches nothing")


@pytest.mark.parametrize("group", ["", "-g followers"])
def test_pattern_follows_new_and_deleted_topics(world, group):
    follower = Follower(world, f"--regex 'log-.*' -n 2 {group}")
    check("no topic matches" in follower.next(), "no warning")
    for topic in ("other", "log-a"):
        world.create(topic, retention_ms=-1)
        write(world, topic, JANUARY_1)
    equal(follower.next(), "log-a@0", "the first record")
    moldau(world, "topic delete log-a")
    world.create("log-b", retention_ms=-1)
    write(world, "log-b", JANUARY_1)
    equal(follower.next(), "log-b@0", "the record after the deletion")
    equal(follower.process.wait(TIMEOUT), 0, "exit code")


@pytest.mark.parametrize("group", ["", "-g waiting"])
def test_until_a_time_in_the_future(world, group):
    """Ends at the first record of that time, or when the time has come."""
    world.create("t", retention_ms=-1, message_timestamp_after_max_ms=2**62)
    write(world, "t", JANUARY_1)
    follower = Follower(world, f"t --from-beginning --until 2100-01-01 {group}")
    equal(follower.next(), "t@0", "the first record")
    write(world, "t", JANUARY_1, 4_102_444_800_000, JANUARY_1)
    equal((follower.next(), follower.process.wait(TIMEOUT)), ("t@1", 0), "the last record and the exit code")
    if group:
        equal(as_json(world, "group list")[0]["lag"], 2, "records left for the group")
    world.create("quiet")
    equal(read(world, f"quiet --until +700ms {group}"), "", "records of an empty topic")
