"""Records with delivery times (docs/delivery-times.md): unchanged clients get each one when it is due, and not before."""
import subprocess
import time

import pytest
from confluent_kafka import Consumer, Producer

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.clients import Record
from tests.harness.node import moldau_binary

pytestmark = pytest.mark.moldau_only("Apache Kafka has no delivery times")


def delayed(value, **times):
    headers = [(f"moldau.{name.replace('_', '.')}", str(ms).encode()) for name, ms in times.items()]
    return Record(None, value, headers, 0)


def create(world, topic, **settings):
    """Kafka's kafka-topics refuses settings that it does not know; kafka-configs does not."""
    world.create(topic, **settings)
    world.tool("kafka-configs", "--alter", "--entity-type", "topics", "--entity-name", topic, "--add-config", "moldau.delivery.delay.ms=0").ok()


def test_every_client(world):
    """Every client reads past records that wait, and gets them when they are due."""
    create(world, "timed")
    far = [delayed(b"far" + bytes(10_000), deliver_after=600_000) for _ in range(400)]  # more than a client fetches at once
    begin = time.time()
    writer = world.client("librdkafka")
    writer.produce(world.bootstrap, "timed", [*far, delayed(b"expired", expire_after=0), delayed(b"now"), delayed(b"soon", deliver_after=1500), *far])
    for client in world.clients:
        got = client.consume(world.bootstrap, "timed", 2, group=f"timed-{client.name}")
        equal([record.value for record in got], [b"now", b"soon"], client.name)
        check(time.time() - begin >= 1.5, f"{client.name} got a record {time.time() - begin:.2f} s after it was written")
        soon = dict(got[1].headers)
        equal(soon["moldau.delayed.offset"], b"402", f"{client.name}: where it was written")


def test_refused(world):
    """A time that cannot be kept is refused, and the error names the limit."""
    create(world, "out-of-reach", retention_ms=60_000)
    for header, value in (("moldau.deliver.after", "70000"), ("moldau.deliver.after", "-5"), ("moldau.expire.at", "tomorrow")):
        errors = []
        producer = Producer({"bootstrap.servers": world.bootstrap})
        producer.produce("out-of-reach", b"value", headers=[(header, value.encode())], on_delivery=lambda error, _: errors.append(error))
        producer.flush(TIMEOUT)
        check(errors and errors[0] is not None and errors[0].name() == "INVALID_RECORD", f"{header}={value}: {errors}")
    done = subprocess.run([moldau_binary(), "produce", "out-of-reach", "-b", world.bootstrap, "--header", "moldau.deliver.after=70000"], input="value\n",
                          capture_output=True, text=True, timeout=TIMEOUT)
    check(done.returncode != 0 and "retention.ms=60000" in done.stderr, f"the command says: {done.stderr}")


def test_transactions(world):
    """A record of a transaction waits from its commit on, and never comes after an abort."""
    create(world, "transacted")
    producer = Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "delays"})
    producer.init_transactions(TIMEOUT)
    for value, ends in ((b"aborted", producer.abort_transaction), (b"committed", producer.commit_transaction)):
        producer.begin_transaction()
        producer.produce("transacted", value, headers=[("moldau.deliver.after", b"0")])
        producer.flush(TIMEOUT)
        time.sleep(0.3)  # it is due before its transaction ends
        ends(TIMEOUT)
    world.client("librdkafka").produce(world.bootstrap, "transacted", [delayed(b"last", deliver_after=500)])
    got = world.client("librdkafka").consume(world.bootstrap, "transacted", 2)
    equal([record.value for record in got], [b"committed", b"last"], "what came")


def test_priorities(world):
    """Urgent records overtake the backlog."""
    world.create("lanes")
    world.tool("kafka-configs", "--alter", "--entity-type", "topics", "--entity-name", "lanes", "--add-config",
               "moldau.delivery.delay.ms=0,moldau.delivery.priorities=3").ok()
    writer = world.client("librdkafka")

    def write(count, priority):
        writer.produce(world.bootstrap, "lanes", [Record(None, f"{priority} {i}".encode(), [("moldau.priority", str(priority).encode())], 0) for i in range(count)])

    write(2000, 0)
    write(10, 1)
    write(10, 2)
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "lanes", "auto.offset.reset": "earliest", "queued.min.messages": 1,
                         "fetch.message.max.bytes": 10_000})
    consumer.subscribe(["lanes"])
    got = []

    def read(count):
        end = time.time() + TIMEOUT
        while len(got) < count and time.time() < end:
            got.extend(m.value().decode() for m in consumer.consume(min(100, count - len(got)), 0.05) if not m.error())

    read(100)
    equal(got, [f"2 {i}" for i in range(10)] + [f"1 {i}" for i in range(10)] + [f"0 {i}" for i in range(80)], "the first records")
    write(1, 2)
    read(2021)
    consumer.close()
    equal((len(got), len(set(got))), (2021, 2020), "records, and different ones")
    late = len(got) - 1 - got[::-1].index("2 0")
    check(100 <= late < 1100, f"the urgent record came as number {late}")
    equal([value for value in got if value.startswith("0 ")], [f"0 {i}" for i in range(2000)], "the order within a priority")
