"""Malformed batches get the same error codes as from Apache Kafka."""
from tests.harness import raw


def bad_batches():
    two = [raw.record(b"a"), raw.record(b"b", offset_delta=1)]
    far_future = 1_900_000_000_000_000
    return {
        # Null records are omitted, because Apache Kafka never responds to them.
        "a valid batch": raw.batch(two), "an empty records field": b"", "20 zero bytes": bytes(20), "an invalid CRC": raw.batch(two, crc=1),
        "magic 0": raw.batch(two, magic=0), "magic 1": raw.batch(two, magic=1), "magic 3": raw.batch(two, magic=3), "magic -1": raw.batch(two, magic=-1),
        "a length of zero": raw.batch(two, length=0), "a negative length": raw.batch(two, length=-5), "a length past the buffer end": raw.batch(two, length=5000),
        "two batches": raw.batch(two) + raw.batch(two), "a base offset of 7": raw.batch(two, base_offset=7), "count too high": raw.batch(two, count=3),
        "count too low": raw.batch(two, count=1, last_delta=1), "count and last offset delta mismatch": raw.batch(two, last_delta=5),
        "count 0": raw.batch([], count=0, last_delta=0), "a negative count": raw.batch(two, count=-2, last_delta=1),
        "codec 5": raw.batch(two, attributes=5), "codec 7": raw.batch(two, attributes=7), "invalid gzip data": raw.batch(two, attributes=1),
        "invalid snappy data": raw.batch(two, attributes=2), "invalid lz4 data": raw.batch(two, attributes=3), "invalid zstd data": raw.batch(two, attributes=4),
        "truncated gzip data": raw.batch(count=2, attributes=1, payload=raw.gzipped(two)[:20]),
        "gzip, count too high": raw.batch(count=5, attributes=1, payload=raw.gzipped(two)),
        "gzip, duplicate offsets": raw.batch(count=2, attributes=1, payload=raw.gzipped([raw.record(), raw.record()])),
        "a control batch": raw.batch(two, attributes=32), "a transactional batch": raw.batch(two, attributes=16, producer=(5, 0, 0)),
        "a truncated record": raw.batch(count=2, payload=two[0] + two[1][:3]), "a negative record size": raw.batch(payload=raw.varint(-4) + bytes(10)),
        "a header count of a million": raw.batch([raw.record(headers=raw.varint(1_000_000))]), "a negative header count": raw.batch([raw.record(headers=raw.varint(-1))]),
        "a far-future timestamp": raw.batch(timestamp=far_future), "a negative timestamp": raw.batch(timestamp=-5), "an incorrect max timestamp": raw.batch(two, max_timestamp=5),
        "a producer without an epoch": raw.batch(producer=(7, -1, 0)), "a negative sequence": raw.batch(producer=(7, 0, -1)),
        "1.2 MB": raw.batch([raw.record(b"x" * 1_200_000)]),
    }


# Apache Kafka returns UNKNOWN_SERVER_ERROR (-1) here, because it does not handle the exception. Moldau returns a
# specific code.
UNHANDLED_BY_KAFKA = {"codec 5", "codec 7", "invalid gzip data", "invalid snappy data", "invalid lz4 data", "invalid zstd data", "truncated gzip data",
                      "gzip, duplicate offsets"}


def test_invalid_batch_error_codes(world):
    """Invalid batches get Apache Kafka's error codes."""
    world.create("wrong", message_timestamp_after_max_ms=3600000)
    with world.transcript("wrong_batches") as t:
        for name, batch in bad_batches().items():
            response = raw.produce(world.node.port, "wrong", batch)
            if response and response.error and name in UNHANDLED_BY_KAFKA:
                t.note(f"{name}: an error")
            else:
                t.note(f"{name}: " + ("closed" if response is None else f"error {response.error}"))
        for acks in (2, -2):
            response = raw.produce(world.node.port, "wrong", raw.batch(), acks=acks)
            t.note(f"acks {acks}: error {response.error}")
        t.note(f"an unknown topic: error {raw.produce(world.node.port, 'not-there', raw.batch()).error}")
        t.note(f"an unknown partition: error {raw.produce(world.node.port, 'wrong', raw.batch(), partition=5).error}")
        world.tool("kafka-consumer-groups", "--describe", "--group", "makes-the-offsets-topic")
        t.note(f"an internal topic: error {raw.produce(world.node.port, '__consumer_offsets', raw.batch()).error}")
        t.run("kafka-get-offsets", "--topic", "wrong")
