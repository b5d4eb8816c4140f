"""The console's history of a share group, whose member is a Java program."""
import pytest

from tests.harness.checks import eventually
from tests.harness.clients import Librdkafka, Record
from tests.harness.console import call_api, ok
from tests.harness.share_groups import start_from_earliest, worker

pytestmark = pytest.mark.moldau_only("Apache Kafka has no console")


def test_lag(world):
    world.node = world.start_node(offsets_topic_num_partitions=1, share_coordinator_state_topic_num_partitions=1)
    world.create("jobs")
    start_from_earliest(world.node, "workers")
    Librdkafka().produce(world.bootstrap, "jobs", [Record(None, b"hold 1", partition=0)])
    member = worker(world.node, "jobs", "workers")
    try:
        eventually(lambda: ok(call_api(world, "history/groups/workers"))["lag"][-1:] == [1], "the history has the lag")
    finally:
        member.kill()
