"""A Flink job with an exactly-once sink."""
import pytest

from tests.clients.exactly_once.flink_copy import run_copy


def test_incrementing(world):
    """A job copies each record once, although it and the node are killed."""
    with world.start_node() as node:
        run_copy(world.folder / "incrementing", node, 3 * world.options.scale)


@pytest.mark.campaign("it differs from the case above only inside Flink")
def test_pooling(world):
    """The same with a pool of transactional ids."""
    with world.start_node() as node:
        run_copy(world.folder / "pooling", node, 3 * world.options.scale, "POOLING")
