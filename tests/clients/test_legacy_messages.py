"""Tests every code path that parses stored records against logs that no current client can write, mostly with magic
0 and 1.
"""
import struct
import time

import pytest

from tests.harness import messages, raw
from tests.harness.checks import check, equal, eventually
from tests.harness.clients import Record
from tests.harness.legacy_messages import message, wrapper
from tests.harness.share_groups import start_from_earliest, moldau, worker


def replace_log(node, partition, content, base_offset=0):
    node.stop()
    directory = node.data / partition
    directory.mkdir(exist_ok=True)
    for file in directory.iterdir():
        if file.name != "partition.metadata":
            file.unlink()
    (directory / f"{base_offset:020}.log").write_bytes(content)
    (node.data / ".kafka_cleanshutdown").unlink()
    node.start()


@pytest.mark.parametrize("order", ["none", "key"])
def test_a_share_group_gets_every_record_and_its_dead_letter(world, order):
    world.create("old", retention_ms=-1)
    world.create("dlq.old", errors_deadletterqueue_group_enable="true")
    records = [(offset, b"key", b"reject %02d" % offset) for offset in (0, 1, 2, 3, 7, 9, 10, 11)]
    replace_log(world.node, "old-0", wrapper(0, records[:3]) + message(0, *records[3]) + wrapper(1, records[4:7]) + message(1, *records[7]))
    start_from_earliest(world, "workers", f"moldau.share.order={order}", "errors.deadletterqueue.topic.name=dlq.old",
                        "errors.deadletterqueue.copy.record.enable=true")
    with worker(world, "old", "workers") as member:
        for _, _, value in records:
            equal(member.stdout.readline(), f"1 {value.decode()}\n", "the next delivery")
    eventually(lambda: len(moldau(world, "dead-letter", "list", "dlq.old")) >= len(records), "the dead letters are written")
    equal(sorted((dead_letter["source"]["offset"], dead_letter["value"].encode()) for dead_letter in moldau(world, "dead-letter", "list", "dlq.old")),
          [(offset, value) for offset, _, value in records], "the dead letters")


def test_duplicate_offsets_make_only_their_log_uncleanable(world):
    world.node = world.start_node(log_cleaner_backoff_ms=100)
    world.create("old", cleanup_policy="compact", segment_ms=1000)
    replace_log(world.node, "old-0", wrapper(1, [(1, b"a", b"1"), (1, b"b", b"2")]))
    world.client("librdkafka").produce(world.bootstrap, "old", [Record(b"c", b"rolls the segment")])
    eventually(lambda: world.node.metric("moldau_cleaner_uncleanable_partitions") == 1, "the log is uncleanable")


def test_a_coordinator_loads_committed_offsets(world):
    def fetch_offsets():
        response = messages.call(world.node.port, "OffsetFetch", 5, {"groupId": "g", "topics": [{"name": "t", "partitionIndexes": [0, 1, 2]}]})
        return "errorCode" not in response and [partition["committedOffset"] for partition in response["topics"][0]["partitions"]]

    world.node = world.start_node(offsets_topic_num_partitions=1)
    world.create("t", 3, retention_ms=-1)
    for partition in list(range(3)) * 42:  # recovery moves back a committed offset that is beyond the log end offset
        equal(raw.produce(world.node.port, "t", raw.batch(), partition).error, 0, "the error")
    messages.call(world.node.port, "FindCoordinator", 0, {"key": "g"})
    eventually(fetch_offsets, "the coordinator is loaded")
    commits = [(partition, struct.pack(">hhshsi", 1, 1, b"g", 1, b"t", partition), struct.pack(">hqhq", 0, 40 + partition, 0, int(time.time() * 1000)))
               for partition in range(3)]
    replace_log(world.node, "__consumer_offsets-0", message(0, *commits[0]) + wrapper(1, commits[1:]))
    eventually(fetch_offsets, "the coordinator is loaded again")
    equal(fetch_offsets(), [40, 41, 42], "the committed offsets")


def test_recovery_keeps_a_compressed_message(world):
    world.create("old", retention_ms=-1)
    replace_log(world.node, "old-0", wrapper(1, [(offset, None, b"v") for offset in range(3)]) + raw.batch(base_offset=3))
    for end in 4, 5:
        equal(raw.produce(world.node.port, "old", raw.batch()).base_offset, end, "the next offset")
        world.node.kill()
        world.node.start()
    equal(len(world.client("librdkafka").consume(world.bootstrap, "old", 6)), 6, "the number of records")


def test_timestamp_lookup_respects_the_memory_limit(world):
    world.node = world.start_node(moldau_memory_limit_bytes=512 << 20)
    world.create("old", retention_ms=-1)
    replace_log(world.node, "old-0", wrapper(1, [(0, None, bytes(200 << 20))]))
    response = messages.call(world.node.port, "ListOffsets", 7, {"replicaId": -1, "topics": [{"name": "old", "partitions": [{"timestamp": 0}]}]})
    check(world.node.peak_mib() < 150, f"the node grew to {world.node.peak_mib()} MiB")
    check("errorCode" in response["topics"][0]["partitions"][0], response)


def test_offsets_do_not_overflow(world):
    world.create("long", retention_ms=-1)
    replace_log(world.node, "long-0", raw.batch(base_offset=2**63 - 3), 2**63 - 3)
    equal([raw.produce(world.node.port, "long", raw.batch()).error for _ in range(4)], [-1] * 4, "the errors")
