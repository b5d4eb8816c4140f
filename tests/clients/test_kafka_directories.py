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


@pytest.mark.parametrize("name", ["clean", "killed", "damaged"])
def test_served(world, name):
    """Clients see the same data as from Apache Kafka after a clean shutdown, after SIGKILL, and after recovery of a
    corrupt directory.
    """
    captured = json.loads(gzip.decompress((LOGDIRS / f"{name}.json.gz").read_bytes()))
    directory = world.directory / name
    with tarfile.open(LOGDIRS / f"{name}.tar.gz") as archive:
        archive.extractall(directory, filter="data")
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
        found = unexpected(captured, capture(world, node))
        check(not found, f"{len(found)} differences from what Apache Kafka showed:\n" + "\n".join(found[:40]))
