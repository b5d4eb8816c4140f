"""A controller loses its disk, and is formatted again with the same cluster id, as a container's startup script does."""
import subprocess

import pytest

from tests.faults.cluster.test_commands import cluster_command
from tests.harness.checks import TIMEOUT, check, equal, eventually


def format_and_start(node, *options):
    node.command()  # writes the configuration
    subprocess.run([node.program, "storage", "format", *options, "--cluster-id", node.cluster.cluster_id,
                    "--config", node.properties_file], check=True, timeout=TIMEOUT)
    node.start()


def test_the_quorum_refuses_its_log_and_it_exits(world):
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    first, *others = cluster.brokers
    for node in cluster.brokers:
        del node.properties["controller.quorum.voters"]
        node.properties |= {"controller.quorum.bootstrap.servers": f"127.0.0.1:{first.port + 1}",
                            "controller.quorum.auto.join.enable": "true"}
    format_and_start(first, "--standalone")
    cluster.ensure_healthy()
    eventually(lambda: len(cluster_command(cluster, "quorum")[1]["voters"]) == 3, "all nodes are voters")
    cluster.create_topic("orders", [[others[0].number]])  # not on the disk that is lost
    for node in (*others, first):
        node.kill()

    first.wipe()
    format_and_start(first, "--standalone")
    cluster.create_topic("foreign", [[first.number]] * 200)  # a longer log, in the same epoch
    launched = others[0].launch()
    eventually(lambda: "formatted again" in others[0].log_file.read_text(), "node 2 refuses the log")
    others[1].start()
    check(first.process.wait(TIMEOUT) != 0 and "already has a metadata quorum" in first.log_file.read_text(), "node 1 says why it exits")
    others[0].wait_until_ready(launched)  # its former session may have to expire first

    first.kill()
    first.wipe()
    first.properties["controller.quorum.bootstrap.servers"] = ",".join(f"127.0.0.1:{node.port + 1}" for node in cluster.brokers)
    cluster.ensure_healthy()
    equal([set(cluster.metadata(node).topics) & {"orders", "foreign"} for node in cluster.brokers], [{"orders"}] * 3, "the topics")


@pytest.mark.parametrize("old_partitions, new_partitions", [(200, 1), (1, 200)], ids=["shorter", "longer"])
def test_a_broker_refuses_the_new_log_of_a_static_quorum(world, old_partitions, new_partitions):
    cluster = world.new_cluster(controller="moldau", static_quorum=True, peers=0, brokers_under_test=2)
    controller, broker, other = cluster.controller, *cluster.brokers
    format_and_start(controller)
    broker.start()
    cluster.create_topic("orders", [[1]] * old_partitions)
    broker.stop()
    controller.stop()
    disk = controller.data.rename(controller.directory / "lost-disk")

    format_and_start(controller)
    other.start()
    cluster.create_topic("foreign", [[2]] * new_partitions)
    other.stop()
    broker.launch()
    eventually(lambda: "formatted again" in broker.log_file.read_text(), "the broker refuses the log")

    broker.kill()
    controller.stop()
    controller.wipe()
    disk.rename(controller.data)
    cluster.run([controller, broker])
    eventually(lambda: cluster.metadata(broker).topics["orders"][0].leader == 1, "the partition is online again")
