import pytest


@pytest.fixture
def cluster(world):
    """A running controller and two brokers of Apache Kafka, the peers, and the broker under test, the guest."""
    started = world.new_cluster()
    started.start()
    return started
