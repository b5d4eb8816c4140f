"""cordoned.log.dirs: compares the output of Kafka's tools and the placement of partitions with Apache Kafka."""
import re
import time

from tests.harness.checks import equal, eventually
from tests.harness.directories import log_dirs, node_with_directories, reassign
from tests.kafka.directories.test_tools import said


def errors(answer):
    """Returns the exceptions' names and the exit code. Moldau words its messages differently."""
    return sorted(set(re.findall(r"\w+Exception(?=:)", answer.out + answer.err))), answer.code


def story(world, target):
    told = []
    node = node_with_directories(world, target, f"cordoned-{target}", cordoned_log_dirs="*", broker_heartbeat_interval_ms=100)
    with node:
        node.start()

        def topics(*words):
            return world.tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, *words)

        def cordon(*words, entity=("--entity-name", "1")):
            answer = world.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", "brokers", *entity, *words)
            time.sleep(0.5)  # Apache Kafka's controller learns of the change with the next heartbeat
            return answer

        def place(logs):
            """Returns the partitions of each directory once there are `logs` of them. Apache Kafka creates logs after it has responded."""
            def look():
                found = {name: sorted(entry["partitions"]) for name, entry in log_dirs(world, node).items()}
                return found if sum(map(len, found.values())) == logs else None
            return eventually(look, f"{target} has {logs} logs in its directories")

        def create(topic):
            return said(topics("--create", "--topic", topic, "--partitions", "2"), node)

        first, second = node.directories
        told.append(("create a topic while the file cordons all directories", create("early")))
        told.append(("cordon a missing directory", errors(cordon("--add-config", f"cordoned.log.dirs={node.folder}/none"))))
        told.append(("cordon all, and one by name", errors(cordon("--add-config", f"cordoned.log.dirs=[*,{first}]"))))
        told.append(("cordon for all brokers", errors(cordon("--add-config", f"cordoned.log.dirs={first}", entity=("--entity-default",)))))
        told.append(("cordon the second one", said(cordon("--add-config", f"cordoned.log.dirs={second}"), node)))
        told.append(("create a topic while one is cordoned", create("one")))
        told.append(("its directories", place(2)))
        told.append(("move a partition to it", said(reassign(world, node, {"one-0": second}, "execute"), node)))
        told.append(("cordon all", said(cordon("--add-config", "cordoned.log.dirs=*"), node)))
        told.append(("add partitions while all are cordoned", said(topics("--alter", "--topic", "one", "--partitions", "3"), node)))
        told.append(("cordon none", said(cordon("--add-config", "cordoned.log.dirs="), node)))
        told.append(("create a topic while none is cordoned", create("two")))
        told.append(("number of partitions per directory", sorted(len(p) for p in place(4).values())))
        shown = world.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--describe", "--entity-type", "brokers", "--entity-name", "1", "--all")
        told.append(("description of the key", [line for line in said(shown, node).splitlines() if "cordoned" in line]))
        told.append(("remove the dynamic setting", said(cordon("--delete-config", "cordoned.log.dirs"), node)))
        told.append(("create a topic with the file's setting", create("three")))
        node.stop()
        node.start()
        told.append(("create a topic after a restart", create("four")))
    return told


def test_as_kafka(world):
    """Requests are refused and partitions are placed as in Apache Kafka."""
    mine, kafkas = story(world, "moldau"), story(world, "kafka")
    for (what, here), (_, there) in zip(mine, kafkas):
        equal(here, there, what)
