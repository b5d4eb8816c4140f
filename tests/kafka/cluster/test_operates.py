"""Kafka's tools do an operator's work on the guest as on its peers."""
import re

from tests.harness.checks import check, equal, eventually
from tests.harness.traffic import check_replicas, produce


def test_reassigns(cluster):
    """Partitions move onto the broker and off with kafka-reassign-partitions."""
    cluster.make_whole()
    (first, second), guest = (p.number for p in cluster.peers), cluster.guest.number
    cluster.create_topic("reassigned", [[first, second]])
    produce(cluster.bootstrap, "reassigned", 5000)
    for replicas in ([guest, first], [second, first]):
        cluster.reassign({("reassigned", 0): replicas})
        plan = cluster.folder / "partitions.json"
        said = cluster.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--verify").ok()
        check("Reassignment of partition reassigned-0 is completed." in said, said)
        cluster.make_whole()
        check_replicas(cluster, "reassigned")
    eventually(lambda: not (cluster.guest.data / "reassigned-0").exists(), "the guest has dropped its replica")


def test_reports(cluster):
    """kafka-topics and kafka-metadata-quorum report how far the broker is."""
    cluster.make_whole()
    guest = cluster.guest
    cluster.create_topic("reported", [[cluster.peers[0].number, guest.number]])

    def under_replicated():
        return cluster.tool("kafka-topics", "--describe", "--under-replicated-partitions", "--topic", "reported").ok()

    def lag():
        """A replaced disk counts as another observer, for some minutes."""
        said = cluster.tool("kafka-metadata-quorum", "describe", "--replication").ok()
        return min(map(int, re.findall(rf"^{guest.number}\s+\S+\s+\d+\s+(\d+).*Observer", said, re.M)), default=None)

    equal(under_replicated(), "", "under-replicated partitions")
    guest.stop()
    eventually(lambda: "Topic: reported" in under_replicated(), "the partition is reported")
    guest.start()
    eventually(lambda: under_replicated() == "", "the partition is whole again")
    eventually(lambda: lag() in (0, 1, 2), "the broker is an observer at the end of the metadata log")
