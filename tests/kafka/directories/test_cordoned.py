"""cordoned.log.dirs: compares the output of Kafka's tools and the placement of partitions with Apache Kafka."""
import re
import time

from tests.harness.checks import equal, eventually
from tests.harness.directories import log_dirs, node_with_directories, reassign
from tests.kafka.directories.test_tools import normalized_output


def errors(result):
    """Returns the exceptions' names and the exit code. Moldau words its messages differently."""
    return sorted(set(re.findall(r"\w+Exception(?=:)", result.out + result.err))), result.code


def run_scenario(world, target):
    steps = []
    node = node_with_directories(world, target, f"cordoned-{target}", cordoned_log_dirs="*", broker_heartbeat_interval_ms=100)
    with node:
        node.start()

        def topics(*args):
            return world.tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, *args)

        def cordon(*args, entity=("--entity-name", "1")):
            result = world.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", "brokers", *entity, *args)
            time.sleep(0.5)  # Apache Kafka's controller learns of the change with the next heartbeat
            return result

        def await_placement(logs):
            """Returns the partitions of each directory once there are `logs` of them. Apache Kafka creates logs after it has responded."""
            def placement():
                found = {name: sorted(entry["partitions"]) for name, entry in log_dirs(world, node).items()}
                return found if sum(map(len, found.values())) == logs else None
            return eventually(placement, f"{target} has {logs} logs in its directories")

        def create(topic):
            return normalized_output(topics("--create", "--topic", topic, "--partitions", "2"), node)

        first, second = node.directories
        steps.append(("create a topic while the static config cordons all directories", create("early")))
        steps.append(("cordon a missing directory", errors(cordon("--add-config", f"cordoned.log.dirs={node.directory}/none"))))
        steps.append(("cordon all, and one by name", errors(cordon("--add-config", f"cordoned.log.dirs=[*,{first}]"))))
        steps.append(("cordon for all brokers", errors(cordon("--add-config", f"cordoned.log.dirs={first}", entity=("--entity-default",)))))
        steps.append(("cordon the second directory", normalized_output(cordon("--add-config", f"cordoned.log.dirs={second}"), node)))
        steps.append(("create a topic while one is cordoned", create("one")))
        steps.append(("its directories", await_placement(2)))
        steps.append(("move a partition to it", normalized_output(reassign(world, node, {"one-0": second}, "execute"), node)))
        steps.append(("cordon all", normalized_output(cordon("--add-config", "cordoned.log.dirs=*"), node)))
        steps.append(("add partitions while all are cordoned", normalized_output(topics("--alter", "--topic", "one", "--partitions", "3"), node)))
        steps.append(("cordon none", normalized_output(cordon("--add-config", "cordoned.log.dirs="), node)))
        steps.append(("create a topic while none is cordoned", create("two")))
        steps.append(("number of partitions per directory", sorted(len(p) for p in await_placement(4).values())))
        description = world.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--describe", "--entity-type", "brokers", "--entity-name", "1", "--all")
        steps.append(("description of the config", [line for line in normalized_output(description, node).splitlines() if "cordoned" in line]))
        steps.append(("remove the dynamic setting", normalized_output(cordon("--delete-config", "cordoned.log.dirs"), node)))
        steps.append(("create a topic with the static config", create("three")))
        node.stop()
        node.start()
        steps.append(("create a topic after a restart", create("four")))
    return steps


def test_as_kafka(world):
    """Requests are rejected and partitions are placed as in Apache Kafka."""
    moldau_steps, kafka_steps = run_scenario(world, "moldau"), run_scenario(world, "kafka")
    for (label, actual), (_, expected) in zip(moldau_steps, kafka_steps):
        equal(actual, expected, label)
