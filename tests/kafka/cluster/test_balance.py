"""`moldau cluster balance` on clusters of only Apache Kafka nodes."""
import pytest

from tests.faults.cluster.test_balance import BALANCE, grow_and_shrink, interrupt_and_resume, with_empty_broker
from tests.faults.cluster.test_commands import cluster_command
from tests.harness.checks import equal


def test_three_to_six_kafka_brokers_and_back_under_load(world):
    grow_and_shrink(world.new_cluster(target="kafka", peers=0, brokers_under_test=3))


def test_interrupt_resume_and_second_balancer_on_kafka(world):
    interrupt_and_resume(with_empty_broker(world, target="kafka"))


@pytest.mark.parametrize("target", ["kafka", "moldau"])
def test_only_kafka_needs_a_warning_about_rejected_writes(world, target):
    cluster = world.new_cluster(target=target, controller=None, peers=0, brokers_under_test=2)
    cluster.ensure_healthy()
    cluster.create_topic("single", [[1]] * 2, {"min.insync.replicas": "2"})
    code, output = cluster_command(cluster, *BALANCE, "--dry-run")
    equal((code, "replication factor: single" in str(output)), (0, target == "kafka"), output)
