"""Verifies a program's effects by querying the node."""
from confluent_kafka import ConsumerGroupTopicPartitions
from confluent_kafka.admin import AdminClient

from tests.harness.checks import TIMEOUT


def offsets(node, group):
    """Returns the offset that a group has committed for each partition that it has read from."""
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    futures = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])
    return {p.partition: p.offset for p in futures[group].result(TIMEOUT).topic_partitions if p.offset > 0}
