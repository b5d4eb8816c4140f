"""Reads a node's records and checks them against the ledger, for the crash and disk failure tests."""
import time

from confluent_kafka import Consumer, KafkaException, TopicPartition

from tests.harness.checks import TIMEOUT


def read(node, topic, partitions, positions):
    """Reads from `positions` to the current high watermarks. Returns partition -> (start, high watermark, [(offset, (producer, number))])."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "reader", "enable.auto.commit": False, "log_level": 0,
                         "auto.offset.reset": "error"})
    ends = {p: with_retries(lambda p=p: consumer.get_watermark_offsets(TopicPartition(topic, p), timeout=TIMEOUT)[1]) for p in range(partitions)}
    remaining = {p for p in range(partitions) if ends[p] > positions[p]}
    results = {p: (positions[p], ends[p], []) for p in range(partitions)}
    consumer.assign([TopicPartition(topic, p, positions[p]) for p in remaining])
    deadline = time.monotonic() + TIMEOUT
    while remaining and time.monotonic() < deadline:
        for message in consumer.consume(1000, timeout=0.2):
            if message.error():
                raise AssertionError(f"reading failed: {message.error()}")
            if message.offset() >= ends[message.partition()]:
                continue
            producer, number, _ = message.value().split(b":", 2)
            results[message.partition()][2].append((message.offset(), (int(producer), int(number))))
            if message.offset() + 1 == ends[message.partition()]:
                remaining.discard(message.partition())
    consumer.close()
    if remaining:
        raise AssertionError(f"timed out before reaching the end of partitions {sorted(remaining)}")
    return results


def with_retries(operation, seconds=TIMEOUT):
    """Retries `operation` until it succeeds. A restarted node may need a moment to become leader and coordinator
    again.
    """
    deadline = time.monotonic() + seconds
    while True:
        try:
            return operation()
        except KafkaException:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def compare(node, topic, ledger, partitions, positions):
    """Reads from `positions`, advances them, and returns any violations."""
    acknowledged = ledger.acknowledged_so_far()
    violations = []
    for partition, (start, end, records) in read(node, topic, partitions, positions).items():
        violations += ledger.compare(partition, start, end, records, acknowledged)
        positions[partition] = end
    return violations


def offset_violations(node, topic, group, partitions, before, load):
    """Returns violations in the group's offsets. Each offset must be between the acknowledged commit in `before` and
    the last attempted commit.
    """
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": group, "log_level": 0})
    committed = {t.partition: t.offset
                 for t in with_retries(lambda: consumer.committed([TopicPartition(topic, p) for p in range(partitions)], timeout=TIMEOUT))}
    consumer.close()
    return [f"partition {p}: the committed offset is {committed[p]}, but {offset} was acknowledged" for p, offset in before.items()
            if not offset <= committed[p] <= load.attempted[p]]
