"""The rules that protect the coordinators' state."""
import pytest

from tests.harness import messages, raw, requests
from tests.harness.checks import equal, eventually

pytestmark = pytest.mark.moldau_only("rules of Moldau's own")

SHARE_STATE = "__share_group_state"
UNSUPPORTED_COMPRESSION_TYPE = 76


@pytest.fixture
def port(world):
    world.shards = 1
    world.node = world.start_node(log_retention_bytes=0, log_retention_check_interval_ms=50, log_initial_task_delay_ms=0)
    for kind, key, topic in (0, "g", "__consumer_offsets"), (1, "t", "__transaction_state"), (2, "g:AAAAAAAAAAAAAAAAAAAAAQ:0", SHARE_STATE):
        messages.call(world.node.port, "FindCoordinator", 6, {"keyType": kind, "coordinatorKeys": [key]})
        eventually(lambda: not requests.error_of_list_offsets(world.node.port, topic, 0, -1), f"the node serves {topic}")
    return world.node.port


def start_offset(port, topic):
    listed = messages.call(port, "ListOffsets", 7, {"replicaId": -1, "topics": [{"name": topic, "partitions": [{"timestamp": -2}]}]})
    return listed["topics"][0]["partitions"][0]["offset"]


def test_they_get_no_more_partitions(port):
    topics = [{"name": name, "count": 60, "assignments": None} for name in ("__consumer_offsets", "__transaction_state", SHARE_STATE)]
    equal([result.get("errorCode") for result in messages.call(port, "CreatePartitions", 3, {"topics": topics})["results"]],
          ["INVALID_TOPIC_EXCEPTION"] * 3, "the errors")


def test_retention_spares_the_share_state(world, port):
    world.create("plain")
    equal(raw.produce(port, SHARE_STATE, raw.batch(), client="__admin_client").error, 0, "the error of the write")
    for end in 1, 2, 3:  # so that a whole round of retention has passed
        raw.produce(port, "plain", raw.batch())
        eventually(lambda: start_offset(port, "plain") == end, "retention deletes the record")
    equal(start_offset(port, SHARE_STATE), 0, "the start offset of the share state")


def test_the_share_state_takes_no_compressed_batch(port):
    batch = raw.batch(attributes=1, payload=raw.gzipped([raw.record()]))
    equal(raw.produce(port, SHARE_STATE, batch, client="__admin_client").error, UNSUPPORTED_COMPRESSION_TYPE, "the error")
