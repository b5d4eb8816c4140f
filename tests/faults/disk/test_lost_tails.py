"""A power loss takes the tail of one log, while another log that refers to it survives."""
import os

import pytest
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, eventually

TRANSITIONS = ["Empty", "Ongoing", "PrepareCommit", "CompleteCommit"]  # of a first transaction; each is one batch


def size_of_batches(segment, count):
    content, size = segment.read_bytes(), 0
    for _ in range(count):
        size += 12 + int.from_bytes(content[size + 8:size + 12], "big")
    return size


@pytest.mark.parametrize("restarts_again", [False, True])
@pytest.mark.parametrize("surviving_state", TRANSITIONS)
def test_a_new_transactional_producer_does_not_reuse_a_forgotten_epoch(world, surviving_state, restarts_again):
    node = world.node = world.start_node(transaction_state_log_num_partitions=1)
    world.create("orders", 1)

    def commit_with_new_producer():
        offsets = []
        producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "billing", "log_level": 0})
        producer.init_transactions(TIMEOUT)
        producer.begin_transaction()
        producer.produce("orders", b"value", on_delivery=lambda error, message: offsets.append(message.offset()))
        producer.commit_transaction(TIMEOUT)
        return offsets[0]

    commit_with_new_producer()
    segment = node.data / "__transaction_state-0" / f"{0:020}.log"
    forgotten = commit_with_new_producer()
    node.kill()
    surviving_bytes = size_of_batches(segment, TRANSITIONS.index(surviving_state) + 1)
    os.truncate(segment, surviving_bytes)
    (node.data / ".moldau_run").unlink()  # as if the machine had rebooted
    node.start()
    if surviving_state == "PrepareCommit":
        eventually(lambda: segment.stat().st_size > surviving_bytes, "the coordinator has completed the transaction")
    if restarts_again:
        node.stop()
        node.start()
    check(commit_with_new_producer() > forgotten, "the record was acknowledged as a duplicate of an earlier producer's")
