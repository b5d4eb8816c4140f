"""Kafka Streams with exactly_once_v2 and both group protocols."""

from tests.clients.exactly_once.kills import kill_under_load
from tests.clients.exactly_once.shop import run_shop


def kills(world, node):
    return lambda restart: kill_under_load(node, "counts", 2 * world.options.scale, restart)


def test_streams(world):
    """Word counts and a join are unaffected by node and application crashes."""
    with world.start_node() as node:
        run_shop(world.directory / "shop", node, kills(world, node))


def test_streams_group(world):
    """Two instances of a streams group share the same work, and one takes over when the other is killed."""
    short_timeouts = {"group_streams_min_session_timeout_ms": 6000, "group_streams_session_timeout_ms": 6000,
                      "group_streams_min_heartbeat_interval_ms": 1000, "group_streams_heartbeat_interval_ms": 1000}
    with world.start_node(**short_timeouts) as node:
        run_shop(world.directory / "shops", node, kills(world, node), protocol="streams")
