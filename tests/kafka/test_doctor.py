"""`moldau doctor` on a node of Apache Kafka."""
from tests.clients.test_doctor import check_pitfalls


def test_pitfalls(world):
    """It finds each pitfall, names the culprit, and finds nothing before, besides, or after the cure."""
    check_pitfalls(world, "kafka")
