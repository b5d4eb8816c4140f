"""Kafka's admin tools work on the broker under test as on its peers."""
import re

from tests.harness.checks import check, equal, eventually
from tests.harness.traffic import check_replicas, produce


def test_reassigns(cluster):
    """kafka-reassign-partitions moves partitions onto and off the broker."""
    cluster.ensure_healthy()
    (first, second), broker_under_test = (p.number for p in cluster.peers), cluster.broker_under_test.number
    cluster.create_topic("reassigned", [[first, second]])
    produce(cluster.bootstrap, "reassigned", 5000)
    for replicas in ([broker_under_test, first], [second, first]):
        cluster.reassign({("reassigned", 0): replicas})
        plan = cluster.directory / "partitions.json"
        output = cluster.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--verify").ok()
        check("Reassignment of partition reassigned-0 is completed." in output, output)
        cluster.ensure_healthy()
        check_replicas(cluster, "reassigned")
    eventually(lambda: not (cluster.broker_under_test.data / "reassigned-0").exists(), "the broker under test has deleted its replica")


def test_reports(cluster):
    """kafka-topics and kafka-metadata-quorum report the broker's replication state."""
    cluster.ensure_healthy()
    broker_under_test = cluster.broker_under_test
    cluster.create_topic("reported", [[cluster.peers[0].number, broker_under_test.number]])

    def under_replicated():
        return cluster.tool("kafka-topics", "--describe", "--under-replicated-partitions", "--topic", "reported").ok()

    def lag():
        """After a disk replacement, the broker is listed as two observers for a few minutes."""
        output = cluster.tool("kafka-metadata-quorum", "describe", "--replication").ok()
        return min(map(int, re.findall(rf"^{broker_under_test.number}\s+\S+\s+\d+\s+(\d+).*Observer", output, re.M)), default=None)

    equal(under_replicated(), "", "under-replicated partitions")
    broker_under_test.stop()
    eventually(lambda: "Topic: reported" in under_replicated(), "the partition is reported")
    broker_under_test.start()
    eventually(lambda: under_replicated() == "", "the partition is fully replicated again")
    eventually(lambda: lag() in (0, 1, 2), "the broker is a caught-up observer of the metadata log")
