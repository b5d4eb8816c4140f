"""`moldau cluster` with an Apache Kafka controller."""
from tests.faults.cluster.test_commands import operate


def test_cluster_commands_against_kafka(cluster):
    """`moldau cluster` inspects an Apache Kafka cluster and reassigns its partitions."""
    operate(cluster)
