"""Restrictions on internal topics that protect coordinator state."""
import pytest

from tests.harness import messages, raw, requests
from tests.harness.checks import equal, eventually

pytestmark = pytest.mark.moldau_only("Moldau-specific restrictions")

SHARE_STATE = "__share_group_state"
UNSUPPORTED_COMPRESSION_TYPE = 76


@pytest.fixture
def port(world):
    world.shards = 1
    world.node = world.start_node(log_retention_bytes=0, log_retention_check_interval_ms=50, log_initial_task_delay_ms=0)
    for kind, key, topic in (0, "g", "__consumer_offsets"), (1, "t", "__transaction_state"), (2, "g:AAAAAAAAAAAAAAAAAAAAAQ:0", SHARE_STATE):
        messages.call(world.node.port, "FindCoordinator", 6, {"keyType": kind, "coordinatorKeys": [key]})
        eventually(lambda: not requests.list_offsets_error(world.node.port, topic, 0, -1), f"the node serves {topic}")
    return world.node.port


def start_offset(port, topic):
    listed = messages.call(port, "ListOffsets", 7, {"replicaId": -1, "topics": [{"name": topic, "partitions": [{"timestamp": -2}]}]})
    return listed["topics"][0]["partitions"][0]["offset"]


def test_create_partitions_is_rejected(port):
    topics = [{"name": name, "count": 60, "assignments": None} for name in ("__consumer_offsets", "__transaction_state", SHARE_STATE)]
    equal([result.get("errorCode") for result in messages.call(port, "CreatePartitions", 3, {"topics": topics})["results"]],
          ["INVALID_TOPIC_EXCEPTION"] * 3, "CreatePartitions error codes")


def test_retention_skips_share_state_topic(world, port):
    world.create("plain")
    equal(raw.produce(port, SHARE_STATE, raw.batch(), client="__admin_client").error, 0, "Produce error code")
    for end in 1, 2, 3:  # ensures that a full retention pass has run
        raw.produce(port, "plain", raw.batch())
        eventually(lambda: start_offset(port, "plain") == end, "retention deletes the record")
    equal(start_offset(port, SHARE_STATE), 0, "log start offset of the share state topic")


def test_share_state_topic_rejects_compressed_batches(port):
    batch = raw.batch(attributes=1, payload=raw.gzipped([raw.record()]))
    equal(raw.produce(port, SHARE_STATE, batch, client="__admin_client").error, UNSUPPORTED_COMPRESSION_TYPE, "Produce error code")
