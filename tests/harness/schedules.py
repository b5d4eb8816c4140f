"""Schedule topics (docs/delivery-times.md). Unless a case says otherwise, SCHEDULE delivers to TARGET.

Names of headers and settings have `_` in place of `.`.
"""
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

from tests.harness import messages
from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.clients import Librdkafka, Record
from tests.harness.records import QUICK

SCHEDULE, TARGET, JOURNAL = "reminders.scheduled", "reminders", "__moldau_schedule_state"
DAY_MS = 86_400_000
TOPIC_RESOURCE = 2


def now_ms():
    return int(time.time() * 1000)


def record(value, key="key", partition=0, timestamp=None, **headers):
    """`headers` lack their `moldau.`."""
    headers = [(f"moldau.{name.replace('_', '.')}", str(number).encode()) for name, number in headers.items()]
    return Record(key and key.encode(), value.encode(), headers, partition, timestamp)


def create(world, partitions=1, of_target=None, **settings):
    """Creates both topics. `settings` lack their `moldau.schedule.`."""
    world.create(TARGET, partitions, **(of_target or {}))
    world.create(SCHEDULE, partitions, moldau_schedule_target=TARGET,
                 **{f"moldau_schedule_{name}": value for name, value in settings.items()})


def alter(node, topic=SCHEDULE, **settings):
    configs = [{"name": name.replace("_", "."), "value": str(value)} for name, value in settings.items()]
    resource = {"resourceType": TOPIC_RESOURCE, "resourceName": topic, "configs": configs}
    (response,) = messages.call(node.port, "IncrementalAlterConfigs", 1, {"resources": [resource]})["responses"]
    check("errorCode" not in response, f"{topic} cannot be altered: {response}")


def end_delay(node, topic=SCHEDULE):
    """Makes the records without a delivery header due. So a case need not race against a short delay."""
    alter(node, topic, moldau_schedule_delay_ms=0)


def write(node, records, topic=SCHEDULE, codec="none", idempotent=True):
    """An idempotent producer takes half a second to start."""
    Librdkafka().produce(node.bootstrap, topic, records, codec, idempotent=idempotent)


def begin_transaction(node, name, records):
    """Returns a producer that has written the records in a transaction, which is still open."""
    producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": name, "transaction.timeout.ms": 900_000, **QUICK})
    producer.list_topics(SCHEDULE, TIMEOUT)
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    for r in records:
        producer.produce(SCHEDULE, r.value, r.key, partition=r.partition, headers=r.headers)
    equal(producer.flush(TIMEOUT), 0, "records without a response")
    return producer


def delete_records(node, topic, offset):
    """Returns the log start offset that partition 0 has afterwards."""
    request = {"topics": [{"name": topic, "partitions": [{"offset": offset}]}], "timeoutMs": TIMEOUT * 1000}
    (response,) = messages.call(node.port, "DeleteRecords", 2, request)["topics"][0]["partitions"]
    equal(response.get("errorCode"), None, "the error of DeleteRecords")
    return response.get("lowWatermark", 0)


def offsets(node, topic, partition=0):
    """Returns the log start offset and the high watermark."""
    def offset_at(timestamp):
        request = {"replicaId": -1, "topics": [{"name": topic, "partitions": [{"partitionIndex": partition, "timestamp": timestamp}]}]}
        return messages.call(node.port, "ListOffsets", 6, request)["topics"][0]["partitions"][0].get("offset", -1)
    return offset_at(-2), offset_at(-1)


def await_metrics(node, topic=SCHEDULE, **wanted):
    """Waits until these metrics, which lack their `moldau_schedule_`, have these sums over the partitions of the topic."""
    __tracebackhide__ = True

    def differences():
        seen = {name: node.metric(f"moldau_schedule_{name}", topic=topic) for name in wanted}
        return seen != wanted and f"{seen} instead of {wanted}"
    settle(differences)


def read(node, topic=TARGET):
    """Returns all that a topic has now, committed or not, by partition and offset."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "none", "enable.auto.commit": False, "check.crcs": True,
                         "isolation.level": "read_uncommitted", "enable.partition.eof": True, "fetch.wait.max.ms": 10, **QUICK})
    left = set(consumer.list_topics(topic, timeout=TIMEOUT).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for p in left])
    records = []
    while left:
        m = consumer.poll(TIMEOUT)
        check(m is not None, f"{topic} could not be read to its end")
        if m.error():
            equal(m.error().code(), KafkaError._PARTITION_EOF, f"the error of reading {topic}")
            left.discard(m.partition())
        else:
            records.append(Record(m.key(), m.value(), m.headers() or [], m.partition(), m.timestamp()[1], m.offset()))
    consumer.close()
    return sorted(records, key=lambda r: (r.partition, r.offset))


def values(records):
    return [r.value.decode() for r in records]


def await_values(node, wanted, topic=TARGET):
    """Waits until the topic has as many records as `wanted`, compares their values, and returns them."""
    __tracebackhide__ = True
    eventually(lambda: len(read(node, topic)) >= len(wanted), f"{topic} has {len(wanted)} records")
    records = read(node, topic)
    equal(values(records), wanted, f"the values in {topic}")
    return records


def deliver_some(world, count):
    """Has `count` records delivered to two partitions, and returns them as the target has them.

    They were written in a transaction, between others that no reader may see: waiting, expired and aborted ones.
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
    equal([offsets(world.node, TARGET, p) for p in range(2)], [(0, count // 2)] * 2, "the offsets of a target without markers")
    return await_values(world, values(due))
