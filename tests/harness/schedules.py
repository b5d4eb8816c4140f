"""Schedule topic helpers (docs/delivery-times.md). By default, SCHEDULE delivers to TARGET.

Header and setting names use `_` instead of `.`.
"""
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

from tests.harness import messages
from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.clients import Librdkafka, Record
from tests.harness.records import FAST_RECONNECT

SCHEDULE, TARGET, JOURNAL = "reminders.scheduled", "reminders", "__moldau_schedule_state"
DAY_MS = 86_400_000
TOPIC_RESOURCE = 2


def now_ms():
    return int(time.time() * 1000)


def record(value, key="key", partition=0, timestamp=None, **headers):
    """Returns a Record with scheduling headers. Names in `headers` omit the `moldau.` prefix."""
    headers = [(f"moldau.{name.replace('_', '.')}", str(number).encode()) for name, number in headers.items()]
    return Record(key and key.encode(), value.encode(), headers, partition, timestamp)


def create(world, partitions=1, target_configs=None, **settings):
    """Creates the schedule topic and its target topic. Names in `settings` omit the `moldau.schedule.` prefix."""
    world.create(TARGET, partitions, **(target_configs or {}))
    world.create(SCHEDULE, partitions, moldau_schedule_target=TARGET,
                 **{f"moldau_schedule_{name}": value for name, value in settings.items()})


def alter(node, topic=SCHEDULE, **settings):
    configs = [{"name": name.replace("_", "."), "value": str(value)} for name, value in settings.items()]
    resource = {"resourceType": TOPIC_RESOURCE, "resourceName": topic, "configs": configs}
    (response,) = messages.call(node.port, "IncrementalAlterConfigs", 1, {"resources": [resource]})["responses"]
    check("errorCode" not in response, f"{topic} cannot be altered: {response}")


def remove_delay(node, topic=SCHEDULE):
    """Makes all records without a delivery header due, so that tests need not race against a short delay."""
    alter(node, topic, moldau_schedule_delay_ms=0)


def write(node, records, topic=SCHEDULE, codec="none", idempotent=True):
    """Produces the records. Pass `idempotent=False` to save the half second that an idempotent producer takes to
    start.
    """
    Librdkafka().produce(node.bootstrap, topic, records, codec, idempotent=idempotent)


def begin_transaction(node, name, records):
    """Returns a producer that has written the records in a transaction, which is still open."""
    producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": name, "transaction.timeout.ms": 900_000, **FAST_RECONNECT})
    producer.list_topics(SCHEDULE, TIMEOUT)
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    for r in records:
        producer.produce(SCHEDULE, r.value, r.key, partition=r.partition, headers=r.headers)
    equal(producer.flush(TIMEOUT), 0, "unacknowledged records")
    return producer


def delete_records(node, topic, offset):
    """Deletes the records of partition 0 before `offset`, and returns the new log start offset."""
    request = {"topics": [{"name": topic, "partitions": [{"offset": offset}]}], "timeoutMs": TIMEOUT * 1000}
    (response,) = messages.call(node.port, "DeleteRecords", 2, request)["topics"][0]["partitions"]
    equal(response.get("errorCode"), None, "DeleteRecords error code")
    return response.get("lowWatermark", 0)


def offsets(node, topic, partition=0):
    """Returns the log start offset and the high watermark."""
    def offset_at(timestamp):
        request = {"replicaId": -1, "topics": [{"name": topic, "partitions": [{"partitionIndex": partition, "timestamp": timestamp}]}]}
        return messages.call(node.port, "ListOffsets", 6, request)["topics"][0]["partitions"][0].get("offset", -1)
    return offset_at(-2), offset_at(-1)


def await_metrics(node, topic=SCHEDULE, **expected):
    """Waits until the metrics, summed over the topic's partitions, have the given values. Names omit the
    `moldau_schedule_` prefix.
    """
    __tracebackhide__ = True

    def differences():
        actual = {name: node.metric(f"moldau_schedule_{name}", topic=topic) for name in expected}
        return actual != expected and f"{actual} instead of {expected}"
    settle(differences)


def read(node, topic=TARGET):
    """Returns all records currently in a topic, committed or not, sorted by partition and offset."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "none", "enable.auto.commit": False, "check.crcs": True,
                         "isolation.level": "read_uncommitted", "enable.partition.eof": True, "fetch.wait.max.ms": 10, **FAST_RECONNECT})
    remaining = set(consumer.list_topics(topic, timeout=TIMEOUT).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for p in remaining])
    records = []
    while remaining:
        m = consumer.poll(TIMEOUT)
        check(m is not None, f"timed out before reaching the end of {topic}")
        if m.error():
            equal(m.error().code(), KafkaError._PARTITION_EOF, f"error while reading {topic}")
            remaining.discard(m.partition())
        else:
            records.append(Record(m.key(), m.value(), m.headers() or [], m.partition(), m.timestamp()[1], m.offset()))
    consumer.close()
    return sorted(records, key=lambda r: (r.partition, r.offset))


def values(records):
    return [r.value.decode() for r in records]


def await_values(node, expected, topic=TARGET):
    """Waits until the topic has as many records as `expected`, compares their values, and returns the records."""
    __tracebackhide__ = True
    eventually(lambda: len(read(node, topic)) >= len(expected), f"{topic} has {len(expected)} records")
    records = read(node, topic)
    equal(values(records), expected, f"the values in {topic}")
    return records


def deliver_some(world, count):
    """Delivers `count` records to two partitions, and returns them as read from the target.

    They are written in a transaction, between pending, expired and aborted records that no consumer may see.
    """
    def records(name, **headers):
        return [record(f"{name} {n}", f"key {n}", 2 * n // count, **headers) for n in range(count)]

    create(world, partitions=2)
    due = records("due", deliver_after=100)
    write(world, records("first", deliver_after=DAY_MS) + records("expired", expire_at=1))
    begin_transaction(world, "aborting", records("aborted")).abort_transaction(TIMEOUT)
    begin_transaction(world, "committing", due).commit_transaction(TIMEOUT)
    write(world, records("last", deliver_after=DAY_MS))
    await_metrics(world.node, delivered_records_total=count, expired_records_total=count, waiting_records=2 * count)
    equal([offsets(world.node, TARGET, p) for p in range(2)], [(0, count // 2)] * 2, "target offsets, which must not include transaction markers")
    return await_values(world, values(due))
