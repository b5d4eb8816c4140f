import pytest


@pytest.fixture
def cluster(world):
    """A running cluster: an Apache Kafka controller, two Apache Kafka brokers (the peers), and the broker under
    test.
    """
    started = world.new_cluster()
    started.start()
    return started
