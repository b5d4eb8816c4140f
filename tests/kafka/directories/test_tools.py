"""Compares the output of kafka-log-dirs and kafka-reassign-partitions for Moldau and for Apache Kafka."""
import re

from tests.harness.checks import equal
from tests.harness.clients import Librdkafka, Record
from tests.harness.directories import log_dirs, node_with_directories, log_dir_of, reassign, wait_for_moves

TOPIC, PARTITIONS = "moved", 4


def normalized_output(result, node):
    """Returns a tool's output without the parts that differ between nodes."""
    text = f"{result.out}{result.err}\n[{result.code}]"
    text = text.replace(str(node.directory), "FOLDER").replace(node.bootstrap, "BOOTSTRAP")
    text = re.sub(r"^\[[\d\- :,]+\].*\n", "", text, flags=re.M)
    text = re.sub(r"^\t(at |\.\.\. ).*\n", "", text, flags=re.M)  # stack frames change as the tools' JVM warms up
    # Each node chooses the initial placement itself.
    return re.sub(r"^Current partition replica assignment\n\n.*?\n\nSave", "Current partition replica assignment\n\nSave", text, flags=re.M | re.S)


def run_scenario(world, target):
    """Moves partitions with the tools. Returns their outputs, and whether all records can be read at the end."""
    steps = []
    node = node_with_directories(world, target, f"tools-{target}")
    with node:
        node.start()
        tool = world.tools.run
        tool("kafka-topics", "--bootstrap-server", node.bootstrap, "--create", "--topic", TOPIC, "--partitions", str(PARTITIONS)).ok()
        Librdkafka().produce(node.bootstrap, TOPIC, [Record(b"%d" % n, b"x" * 1000, partition=n % PARTITIONS) for n in range(400)], idempotent=True)
        placement = {name: sorted(entry["partitions"]) for name, entry in log_dirs(world, node, TOPIC).items()}
        steps.append(("number of partitions per directory", sorted(len(p) for p in placement.values())))
        lag_and_error = {name: (entry["error"], {p: (size > 100_000, lag, future) for p, (size, lag, future) in entry["partitions"].items()})
                         for name, entry in log_dirs(world, node, TOPIC).items()}
        steps.append(("description of the partitions", sorted(str(v) for _, entry in lag_and_error.values() for v in entry.values())))
        all_moves = {f"{TOPIC}-{p}": node.directories[1] for p in range(PARTITIONS)}
        steps.append(("execute", normalized_output(reassign(world, node, all_moves, "execute", "--replica-alter-log-dirs-throttle", "100000000"), node)))
        wait_for_moves(world, node)
        steps.append(("verify", normalized_output(reassign(world, node, all_moves, "verify"), node)))
        steps.append(("after", {name: sorted(entry["partitions"]) for name, entry in log_dirs(world, node, TOPIC).items()}))
        invalid_move = {f"{TOPIC}-0": node.directory / "nowhere"}
        steps.append(("move to a missing directory", normalized_output(reassign(world, node, invalid_move, "execute"), node)))
        steps.append(("move a missing topic", normalized_output(reassign(world, node, {"none-0": node.directories[0]}, "execute"), node)))
        # Throttle enough to observe the move in progress, then move back.
        slow = {f"{TOPIC}-0": node.directories[0]}
        reassign(world, node, slow, "execute", "--replica-alter-log-dirs-throttle", "1000")
        futures = [(name, lag >= 0) for name, entry in log_dirs(world, node, TOPIC).items()
                   for partition, (_, lag, future) in entry["partitions"].items() if future]
        steps.append(("move in progress", futures))
        steps.append(("verify during the move", normalized_output(reassign(world, node, slow, "verify", "--preserve-throttles"), node)))
        back = {f"{TOPIC}-0": node.directories[1]}
        steps.append(("back", reassign(world, node, back, "execute", "--additional").code))
        wait_for_moves(world, node)
        steps.append(("directory after the move back", log_dir_of(world, node, f"{TOPIC}-0")))
        steps.append(("records", sorted(r.value for r in Librdkafka().consume(node.bootstrap, TOPIC, 400)) == sorted([b"x" * 1000] * 400)))
        return steps


def test_as_kafka(world):
    """kafka-reassign-partitions and kafka-log-dirs behave as with Apache Kafka."""
    moldau_steps, kafka_steps = run_scenario(world, "moldau"), run_scenario(world, "kafka")
    for (label, actual), (_, expected) in zip(moldau_steps, kafka_steps):
        equal(actual, expected, label)
