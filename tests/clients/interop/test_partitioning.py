"""All clients write a key to the same partition."""

from tests.harness.checks import check, equal
from tests.harness.clients import Record


def test_same_key_same_partition(world):
    """The same key goes to the same partition for every client."""
    keys = [f"key-{i}".encode() for i in range(60)] + [b"", bytes(range(200)), "\u017dofie".encode()]
    mappings = {}
    for client in world.clients:
        topic = f"keys-{client.name}"
        world.create(topic, 7)
        # KafkaJS and kafka-python partition an empty key differently. The broker has no influence on that.
        client_keys = [k for k in keys if k or client.name in ("java", "librdkafka", "franz-go")]
        client.produce(world.bootstrap, topic, [Record(k, b"v") for k in client_keys])
        consumed = world.client("librdkafka").consume(world.bootstrap, topic, len(client_keys))
        equal(len(consumed), len(client_keys), f"records that {client.name} wrote")
        mappings[client.name] = {r.key: r.partition for r in consumed}
    for name, mapping in mappings.items():
        for key, partition in mapping.items():
            check(partition == mappings["java"][key], f"{name} put {key!r} on {partition}, Java on {mappings['java'][key]}")
    check(len(set(mappings["java"].values())) == 7, "63 keys do not reach all 7 partitions")


def test_order_of_one_key(world):
    """Records of one key keep their order, for every client."""
    for client in world.clients:
        topic = f"order-{client.name}"
        world.create(topic, 3)
        client.produce(world.bootstrap, topic, [Record(f"k{i % 5}".encode(), str(i).encode()) for i in range(500)])
        consumed = world.client("librdkafka").consume(world.bootstrap, topic, 500)
        for k in range(5):
            values = [int(r.value) for r in consumed if r.key == f"k{k}".encode()]
            equal(values, list(range(k, 500, 5)), f"{client.name}: the values of k{k}")
