"""A Flink job with an exactly-once sink."""
import pytest

from tests.clients.exactly_once.flink_copy import run_copy


def test_incrementing(world):
    """A job copies each record exactly once despite job and node crashes."""
    with world.start_node() as node:
        run_copy(world.directory / "incrementing", node, 3 * world.options.scale)


@pytest.mark.qualify("it differs from the test above only inside Flink")
def test_pooling(world):
    """Like test_incrementing, with a pool of transactional ids."""
    with world.start_node() as node:
        run_copy(world.directory / "pooling", node, 3 * world.options.scale, "POOLING")
