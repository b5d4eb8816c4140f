"""`moldau cluster` with a controller of Apache Kafka."""
from tests.faults.cluster.test_commands import operate


def test_of_kafka(cluster):
    """moldau cluster watches and rearranges a cluster of Apache Kafka."""
    operate(cluster)
