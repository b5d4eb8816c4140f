"""What a node shows of the programs' work."""
from confluent_kafka import ConsumerGroupTopicPartitions
from confluent_kafka.admin import AdminClient

from tests.harness.checks import TIMEOUT


def offsets(node, group):
    """Returns the offset that a group has committed for each partition that it has read from."""
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    asked = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])
    return {p.partition: p.offset for p in asked[group].result(TIMEOUT).topic_partitions if p.offset > 0}
