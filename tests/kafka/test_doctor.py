"""`moldau doctor` against an Apache Kafka node."""
from tests.clients.test_doctor import check_pitfalls


def test_pitfalls(world):
    """The doctor finds each pitfall and its cause, with no false positives before, during or after."""
    check_pitfalls(world, "kafka")
