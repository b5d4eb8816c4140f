"""Moldau serves the directories in tests/data/vectors/logdirs, which Apache Kafka wrote."""
import gzip
import json
import platform
import tarfile
import time

import pytest

from tests.harness.captures import capture, unexpected
from tests.harness.checks import check
from tests.harness.node import DATA, Node

LOGDIRS = DATA / "vectors" / "logdirs"
FAKETIME = f"/usr/lib/{platform.machine()}-linux-gnu/faketime/libfaketimeMT.so.1"


def at_time(milliseconds):
    """Returns environment variables that make a process's wall clock start at `milliseconds`. Its monotonic clock does not change."""
    started = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(milliseconds / 1000))
    return {"LD_PRELOAD": FAKETIME, "FAKETIME": f"@{started}", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "DONT_FAKE_MONOTONIC": "1"}


def expect_rewound_offsets(captured):
    """Unlike Kafka, Moldau moves back the committed offsets that point into a lost tail. Adjusts `captured`, and returns
    the prefixes of the differences that depend on the time of the new commits.
    """
    surviving_ends = {("codecs", 2): 16, ("codecs", 4): 0}
    groups = {group["groupId"]: group for group in captured["groups"]}
    for group in "consumer-live", "static-live":
        for commit in groups[group]["offsets"]:
            if (end := surviving_ends.get((commit["topic"], commit["partition"]))) is not None:
                commit.update(offset=end, leaderEpoch=-1)
    partitions = next(topic for topic in captured["topics"] if topic["name"] == "__consumer_offsets")["partitions"]
    partitions[1].update(highWatermark=23, maxTimestampOffset=21)  # an open transaction holds its last stable offset
    partitions[3].update(highWatermark=33, maxTimestampOffset=31, lastStableOffset=33)
    partitions[3]["committedOffsets"] += [31, 32]
    return tuple(f"/topics/__consumer_offsets/partitions/{partition}/{field}" for partition, end in ((1, 21), (3, 31))
                 for field in ("maxTimestamp:", f"records/{end}: new", f"records/{end + 1}: new"))


@pytest.mark.parametrize("name", ["clean", "killed", "damaged"])
def test_served(world, name):
    """Clients see the same data as from Apache Kafka after a clean shutdown, after SIGKILL, and after recovery of a
    corrupt directory.
    """
    captured = json.loads(gzip.decompress((LOGDIRS / f"{name}.json.gz").read_bytes()))
    directory = world.directory / name
    with tarfile.open(LOGDIRS / f"{name}.tar.gz") as archive:
        archive.extractall(directory)
    properties = {k: str(v).replace(":21010", f":{world.port}").replace(":21011", f":{world.port + 1}")
                  for k, v in captured["brokerProperties"].items() if k != "log.dirs"}
    # The captured members never return, and must not expire on a slow machine.
    properties |= {f"group.{kind}.{bound}session.timeout.ms": "3600000" for kind in ("consumer", "share") for bound in ("", "max.")}
    if world.target == "moldau":
        properties.pop("authorizer.class.name", None)  # this test runs Moldau without an authorizer
    # A JVM starts too slowly under libfaketime, so Apache Kafka passes this test only as long as retention keeps the directories' records.
    environment = at_time(captured["capturedAtMs"]) if world.target == "moldau" else None
    with Node(world.target, directory, world.port, properties, world.shards, environment) as node:
        node.start()
        new_commits = expect_rewound_offsets(captured) if (world.target, name) == ("moldau", "damaged") else ()
        found = [difference for difference in unexpected(captured, capture(world, node)) if not difference.startswith(new_commits)]
        check(not found, f"{len(found)} differences from what Apache Kafka showed:\n" + "\n".join(found[:40]))
