"""Records at and beyond the limits."""
import time

from confluent_kafka import KafkaException, Producer

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.clients import Record

BATCH_OVERHEAD = 61


def send_one(world, topic, value, **settings):
    """Produces one record without a client-side size limit. Returns the error name, or None."""
    errors = []
    producer = Producer({"bootstrap.servers": world.bootstrap, "message.max.bytes": 100_000_000, **settings})
    producer.produce(topic, value=value, on_delivery=lambda error, message: errors.append(error.name() if error else None))
    producer.flush(TIMEOUT)
    return errors[0] if errors else "no response"


def largest_value(limit):
    """Returns the size of the largest value that fits into a batch of `limit` bytes. The record's other fields take 7 to 12 bytes."""
    def varint_size(n):
        n, size = n << 1, 1
        while n >= 128:
            n, size = n >> 7, size + 1
        return size

    value = limit - BATCH_OVERHEAD
    while True:
        body = 1 + 1 + 1 + 1 + varint_size(value) + value + 1
        if BATCH_OVERHEAD + varint_size(body) + body <= limit:
            return value
        value -= 1


def test_exactly_at_the_limit(world):
    """A batch of max.message.bytes is accepted and one byte more is rejected; the limit applies to the compressed
    size.
    """
    world.create("limit", max_message_bytes=100_000)
    size = largest_value(100_000)
    equal(send_one(world, "limit", b"v" * size), None, f"a value of {size} bytes")
    equal(send_one(world, "limit", b"v" * (size + 1)), "MSG_SIZE_TOO_LARGE", f"a value of {size + 1} bytes")
    equal(send_one(world, "limit", b"v" * 10_000_000, **{"compression.type": "zstd"}), None, "a highly compressible 10 MB value")
    consumed = world.client("java").consume(world.bootstrap, "limit", 2)
    equal([len(r.value) for r in consumed], [size, 10_000_000], "the sizes that were read")


def test_default_limit(world):
    """The default max.message.bytes is enforced, and a record over fetch.max.bytes is still delivered."""
    world.create("default-limit")
    size = largest_value(1048588)
    equal(send_one(world, "default-limit", b"v" * size), None, f"a value of {size} bytes")
    equal(send_one(world, "default-limit", b"v" * (size + 1)), "MSG_SIZE_TOO_LARGE", f"a value of {size + 1} bytes")
    world.create("huge", max_message_bytes=8_000_000)
    for client in (world.client("librdkafka"), world.client("java")):
        client.produce(world.bootstrap, "huge", [Record(b"k", bytes([65 + i]) * 6_000_000) for i in range(2)])
    for client in world.clients:
        consumed = client.consume(world.bootstrap, "huge", 4)
        equal([len(r.value) for r in consumed], [6_000_000] * 4, f"the sizes that {client.name} read")


def test_many_small(world):
    """10,000 small records in one batch, and 1,000 headers on one record."""
    world.create("many")
    client = world.client("librdkafka")
    client.produce(world.bootstrap, "many", [Record(None, b"%d" % i) for i in range(10_000)], codec="lz4")
    client.produce(world.bootstrap, "many", [Record(None, b"headers", [(f"h{i}", b"%d" % i) for i in range(1000)])])
    consumed = world.client("java").consume(world.bootstrap, "many", 10_001)
    equal([r.value for r in consumed[:10_000]], [b"%d" % i for i in range(10_000)], "the small records")
    equal(consumed[10_000].headers, [(f"h{i}", b"%d" % i) for i in range(1000)], "the headers")


def test_timestamp_too_far(world):
    """A timestamp too far in the future is rejected."""
    world.create("ahead", message_timestamp_after_max_ms=60_000)
    errors = []
    producer = Producer({"bootstrap.servers": world.bootstrap})
    for ahead in (10, 3600):
        producer.produce("ahead", b"v", timestamp=int(time.time() * 1000) + ahead * 1000,
                         on_delivery=lambda error, message: errors.append(error.name() if error else None))
        producer.flush(TIMEOUT)
    equal(errors, [None, "INVALID_TIMESTAMP"], "ten seconds and an hour ahead")


def test_compacted_needs_keys(world):
    """A compacted topic rejects a record without a key."""
    world.create("compacted", cleanup_policy="compact")
    equal(send_one(world, "compacted", b"v"), "INVALID_RECORD", "a record without a key")
    world.client("java").produce(world.bootstrap, "compacted", [Record(b"k", b"v")])


def test_longest_name(world):
    """A topic name of 249 characters works."""
    topic = "n" * 249
    world.create(topic)
    world.client("librdkafka").produce(world.bootstrap, topic, [Record(b"k", b"v")])
    check(len(world.client("java").consume(world.bootstrap, topic, 1)) == 1, "the record is missing")


def test_unknown_partition(world):
    """An unknown partition is rejected."""
    world.create("two", 2)
    try:
        world.client("librdkafka").produce(world.bootstrap, "two", [Record(b"k", b"v", partition=9)])
    except (AssertionError, KafkaException) as error:
        check("UNKNOWN_PARTITION" in str(error).upper(), f"unexpected error: {error}")
    else:
        raise AssertionError("partition 9 of 2 accepted a record")
