"""Compares the output of kafka-log-dirs and kafka-reassign-partitions for Moldau and for Apache Kafka."""
import re

from tests.harness.checks import equal
from tests.harness.clients import Librdkafka, Record
from tests.harness.directories import log_dirs, node_with_directories, place_of, reassign, wait_until_done

TOPIC, PARTITIONS = "moved", 4


def said(answer, node):
    """Returns a tool's output without the parts that differ between nodes."""
    text = f"{answer.out}{answer.err}\n[{answer.code}]"
    text = text.replace(str(node.folder), "FOLDER").replace(node.bootstrap, "BOOTSTRAP")
    text = re.sub(r"^\[[\d\- :,]+\].*\n", "", text, flags=re.M)
    # Each node chooses the initial placement itself.
    return re.sub(r"^Current partition replica assignment\n\n.*?\n\nSave", "Current partition replica assignment\n\nSave", text, flags=re.M | re.S)


def story(world, target):
    """Moves partitions with the tools. Returns their outputs, and whether all records can be read at the end."""
    told = []
    node = node_with_directories(world, target, f"tools-{target}")
    with node:
        node.start()
        tool = world.tools.run
        tool("kafka-topics", "--bootstrap-server", node.bootstrap, "--create", "--topic", TOPIC, "--partitions", str(PARTITIONS)).ok()
        Librdkafka().produce(node.bootstrap, TOPIC, [Record(b"%d" % n, b"x" * 1000, partition=n % PARTITIONS) for n in range(400)], idempotent=True)
        placed = {name: sorted(entry["partitions"]) for name, entry in log_dirs(world, node, TOPIC).items()}
        told.append(("number of partitions per directory", sorted(len(p) for p in placed.values())))
        lag_and_error = {name: (entry["error"], {p: (size > 100_000, lag, future) for p, (size, lag, future) in entry["partitions"].items()})
                         for name, entry in log_dirs(world, node, TOPIC).items()}
        told.append(("description of the partitions", sorted(str(v) for _, entry in lag_and_error.values() for v in entry.values())))
        everything = {f"{TOPIC}-{p}": node.directories[1] for p in range(PARTITIONS)}
        told.append(("execute", said(reassign(world, node, everything, "execute", "--replica-alter-log-dirs-throttle", "100000000"), node)))
        wait_until_done(world, node)
        told.append(("verify", said(reassign(world, node, everything, "verify"), node)))
        told.append(("after", {name: sorted(entry["partitions"]) for name, entry in log_dirs(world, node, TOPIC).items()}))
        nowhere = {f"{TOPIC}-0": node.folder / "nowhere"}
        told.append(("move to a missing directory", said(reassign(world, node, nowhere, "execute"), node)))
        told.append(("move a missing topic", said(reassign(world, node, {"none-0": node.directories[0]}, "execute"), node)))
        # Slow enough to observe the move in progress; then back.
        slow = {f"{TOPIC}-0": node.directories[0]}
        reassign(world, node, slow, "execute", "--replica-alter-log-dirs-throttle", "1000")
        futures = [(name, lag >= 0) for name, entry in log_dirs(world, node, TOPIC).items()
                   for partition, (_, lag, future) in entry["partitions"].items() if future]
        told.append(("move in progress", futures))
        told.append(("verify during the move", said(reassign(world, node, slow, "verify", "--preserve-throttles"), node)))
        back = {f"{TOPIC}-0": node.directories[1]}
        told.append(("back", reassign(world, node, back, "execute", "--additional").code))
        wait_until_done(world, node)
        told.append(("directory after the move back", place_of(world, node, f"{TOPIC}-0")))
        told.append(("records", sorted(r.value for r in Librdkafka().consume(node.bootstrap, TOPIC, 400)) == sorted([b"x" * 1000] * 400)))
        return told


def test_as_kafka(world):
    """kafka-reassign-partitions and kafka-log-dirs behave as with Apache Kafka."""
    mine, kafkas = story(world, "moldau"), story(world, "kafka")
    for (what, here), (_, there) in zip(mine, kafkas):
        equal(here, there, what)
