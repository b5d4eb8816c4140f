"""Moldau and Apache Kafka controllers in one quorum."""
import subprocess

from tests.harness.checks import TIMEOUT, check
from tests.harness.cluster import replicas_on


def test_mixed_quorum(world):
    """A mixed quorum survives the loss of each voter, and all voters have the same metadata log."""
    cluster = world.new_cluster(controller=None, peers=1, brokers_under_test=2)
    cluster.start()
    for lost in cluster.brokers:
        lost.kill()
        others = [b for b in cluster.brokers if b is not lost]
        cluster.create_topic(f"without-{lost.number}", replicas_on(others, 2))
        cluster.ensure_healthy()
    for node in cluster.brokers:
        node.stop()
    logs = [metadata_log(node) for node in cluster.brokers]
    shortest = min(map(len, logs))
    check(shortest > 1000 and len({log[:shortest] for log in logs}) == 1,
          f"the voters' metadata logs differ within their first {shortest} bytes")


def test_replaced_controller_is_added_with_its_new_directory(world):
    """Apache Kafka's leader lists each earlier directory of the node too, in no order, and would accept it as a voter."""
    cluster = world.new_cluster(peers=0, brokers_under_test=1)
    cluster.start()
    joining, broker = cluster.new_controller(), cluster.broker_under_test
    for _ in range(6):
        joining.start()
        for verb in ("add-voter", "remove-voter"):
            subprocess.run([broker.program, "cluster", verb, str(joining.number), "-b", broker.bootstrap], check=True, timeout=TIMEOUT)
        joining.stop()
        joining.wipe()


def metadata_log(node):
    """Returns the first segment. On shutdown, Apache Kafka leaves zeros after the last batch of a preallocated file."""
    return next((node.data / "__cluster_metadata-0").glob("00000000000000000000.log")).read_bytes()
