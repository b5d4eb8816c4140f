"""Kafka Streams with exactly_once_v2 and both of its protocols, each with half of the kills."""
from exactly_once.kills import kill_at_work
from exactly_once.shop import run_shop
from harness.runner import case


def kills(world, node):
    return lambda restart: kill_at_work(node, "counts", world.given.kills // 2, restart)


@case("streams: word counts and a join are as if nobody had killed the node and the application")
def streams(world):
    with world.new_node() as node:
        run_shop(world.folder / "shop", node, kills(world, node), world.given.guarantee)


@case("streams: two instances of a streams group share the same work, and one takes over when the other is killed")
def streams_group(world):
    quick = {"group_streams_min_session_timeout_ms": 6000, "group_streams_session_timeout_ms": 6000,
             "group_streams_min_heartbeat_interval_ms": 1000, "group_streams_heartbeat_interval_ms": 1000}
    with world.new_node(**quick) as node:
        run_shop(world.folder / "shops", node, kills(world, node), world.given.guarantee, "streams")
