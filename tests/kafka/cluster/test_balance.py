"""`moldau cluster balance` on clusters of only Apache Kafka nodes."""
from tests.faults.cluster.test_balance import grow_and_shrink, interrupt_and_resume, with_empty_broker


def test_three_to_six_kafka_brokers_and_back_under_load(world):
    grow_and_shrink(world.new_cluster(target="kafka", peers=0, brokers_under_test=3))


def test_interrupt_resume_and_second_balancer_on_kafka(world):
    interrupt_and_resume(with_empty_broker(world, target="kafka"))
