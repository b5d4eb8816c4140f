"""A Flink job with an exactly-once sink."""
from exactly_once.flink_copy import run_copy
from harness.runner import case


@case("flink: a job copies each record once, although it and the node are killed")
def incrementing(world):
    with world.new_node() as node:
        run_copy(world.folder / "incrementing", node, world.given.kills)


@case("flink: the same with a pool of transactional ids")
def pooling(world):
    with world.new_node() as node:
        run_copy(world.folder / "pooling", node, world.given.kills, "POOLING")
