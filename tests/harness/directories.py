"""Nodes with several log directories. Requests moves with Kafka's tools, and reads their state with kafka-log-dirs."""
import json

from tests.harness.checks import eventually
from tests.harness.node import Node


def node_with_directories(world, target, name, directories=2, **settings):
    """Returns an unstarted node whose `directories` attribute lists its log directories."""
    paths = [world.directory / name / f"disk{i}" for i in range(directories)]
    node = world.new_node({"log.dirs": ",".join(map(str, paths)), "offsets.topic.num.partitions": "4"}, target=target,
                          directory=world.directory / name, **settings)
    node.directories = paths
    return node


def with_target(world, target, node):
    """Returns a node of implementation `target` with the same directories and ports."""
    other = Node(target, node.directory, node.port, node.properties, shards=world.shards)
    other.directories = node.directories
    return other


def log_dirs(world, node, topics=None):
    """Runs kafka-log-dirs. Returns directory name -> {"error": ..., "partitions": {partition: (size, lag, is future)}}."""
    more = ["--topic-list", topics] if topics else []
    output = world.tools.run("kafka-log-dirs", "--bootstrap-server", node.bootstrap, "--describe", *more).ok()
    line = next(line for line in output.splitlines() if line.startswith("{"))
    found = {}
    for broker in json.loads(line)["brokers"]:
        for entry in broker["logDirs"]:
            partitions = {p["partition"] + ("*" if p["isFuture"] else ""): (p["size"], p["offsetLag"], p["isFuture"]) for p in entry["partitions"]}
            found[entry["logDir"].rsplit("/", 1)[-1]] = {"error": entry["error"], "partitions": partitions}
    return found


def log_dir_of(world, node, partition):
    """Returns the name of the partition's current directory."""
    return next(name for name, entry in log_dirs(world, node).items() if partition in entry["partitions"])


def plan(world, node, targets):
    """Writes a file for kafka-reassign-partitions from {"topic-0": path of the directory}."""
    entries = [{"topic": name.rsplit("-", 1)[0], "partition": int(name.rsplit("-", 1)[1]), "replicas": [1], "log_dirs": [str(path)]}
               for name, path in sorted(targets.items())]
    path = node.directory / "reassignment.json"
    path.write_text(json.dumps({"version": 1, "partitions": entries}))
    return path


def reassign(world, node, targets, what, *more):
    return world.tools.run("kafka-reassign-partitions", "--bootstrap-server", node.bootstrap, "--reassignment-json-file", plan(world, node, targets),
                           f"--{what}", *more)


def wait_for_moves(world, node):
    eventually(lambda: not any(p[2] for entry in log_dirs(world, node).values() for p in entry["partitions"].values()),
               "all moves have completed")
