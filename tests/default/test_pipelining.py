"""The Produce requests of one connection are appended in the order in which they were sent."""
from tests.harness import messages, raw
from tests.harness.checks import equal, eventually
from tests.harness.records import create_topics


def test_quota_lookup_keeps_the_order(world):
    """A request whose quota is not cached yet precedes one whose quota is. Each connection gets another shard."""
    node = world.start_node()
    messages.call(node.port, "AlterClientQuotas", 1, {"entries": [{
        "entity": [{"entityType": "client-id", "entityName": None}], "ops": [{"key": "producer_byte_rate", "value": 1e9}]}]})
    create_topics(node, "orders", partitions=1)
    eventually(lambda: raw.produce(node.port, "orders", raw.batch()).error == 0, "the partition has a leader")
    offsets = []
    for number in range(4):
        connection = world.enter_context(raw.Connection(node.port))
        for clients in ["known"], [f"new-{number}", "known"]:
            connection.send(b"".join(raw.produce_frame("orders", 0, raw.batch(), client=client) for client in clients))
            offsets += [raw.ProduceResponse(connection.receive()).base_offset for _ in clients]
    equal(offsets, list(range(1, 13)), "the offsets")
