"""An offset is not a record: counts, lag and ages in the command, the console and the metrics. Also rejected records, and
added partitions."""
import re
import time
import urllib.request

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.command import as_json, moldau
from tests.harness.console import call_api, ok
from tests.harness.transactions import Transactions

pytestmark = pytest.mark.moldau_only("Apache Kafka does not count records")


def start(world, **settings):
    world.node = world.start_node(offsets_topic_num_partitions=1, transaction_state_log_num_partitions=1, group_initial_rebalance_delay_ms=0, **settings)


def metric(world, pattern):
    with urllib.request.urlopen(f"http://127.0.0.1:{world.node.port + 2}/metrics", timeout=TIMEOUT) as response:
        found = re.search(rf"^{pattern} (\S+)$", response.read().decode(), re.M)
    return found and float(found[1])


def lag_everywhere(world, topic, offset):
    """The lag of a group at `offset`, on which all tools must agree."""
    moldau(world, f"group seek billing --topic {topic} --to-offset {offset}")
    lags = {as_json(world, "group describe billing")["partitions"][0]["lag"], as_json(world, "group list")[0]["lag"],
            ok(call_api(world, "groups"))[0]["lag"], metric(world, r"moldau_group_lag_records\{.*\}")}
    equal(len(lags), 1, f"the number of different lags in {lags}")
    return lags.pop()


def partition_of(world, topic):
    return as_json(world, f"topic describe {topic}")["partitions"][0]


def test_transactions(world):
    start(world)
    world.create("orders", segment_bytes=1048576)
    shop = Transactions(world.bootstrap, "shop")
    for _ in range(3):
        shop.commit("orders", "paid", "x" * 600_000)
        shop.abort("orders", "canceled", "canceled")
    eventually(lambda: partition_of(world, "orders")["end_offset"] == 18, "the markers are written")
    for _ in range(2):
        equal(partition_of(world, "orders")["records"], 6, "the records")
        equal([lag_everywhere(world, "orders", offset) for offset in (0, 1, 2, 13, 14)], [6, 5, 4, 1, 0], "the lags")
        equal(metric(world, r"moldau_group_lag_seconds\{.*\}"), 0, "the time lag before a marker and aborted records")
        world.node.stop()
        world.node.start()
    equal(moldau(world, "consume orders --tail 2 -e --isolation read_committed -f %o").stdout, "12\n13\n", "the last two records")
    equal(as_json(world, "topic trim orders --offset 6 --dry-run")["deleted"], 2, "the records that a trim deletes")

    Transactions(world.bootstrap, "job").begin("orders", "undecided")
    moldau(world, "produce orders", "waits\n")
    equal(lag_everywhere(world, "orders", 14), 1, "the lag behind an open transaction")
    check("Behind an open transaction: 1" in moldau(world, "group describe billing").stdout, "the command says why")
    shown = {record["value"][:9]: record.get("transaction") for record in ok(call_api(world, "topics/orders/records"))["records"]}
    equal(shown, {"paid": "committed", "x" * 9: "committed", "canceled": "aborted", "undecided": "uncommitted", "waits": None}, "the console's marks")


def test_compaction_gaps(world):
    start(world, log_cleaner_backoff_ms=50)
    world.create("prices", cleanup_policy="compact", segment_ms=100, min_cleanable_dirty_ratio=0)
    moldau(world, "produce prices -K : --linger-ms 500 -z lz4", "a:1\nb:1\nb:2\nb:3\nc:1\n")
    time.sleep(0.2)
    moldau(world, "produce prices -K :", "d:1\n")
    eventually(lambda: moldau(world, "consume prices -e -f %o").stdout.split() == list("0345"), "the topic is compacted")
    equal(ok(call_api(world, "topics/prices"))["partitions"][0]["records"], 4, "the records")
    equal([lag_everywhere(world, "prices", offset) for offset in range(7)], [4, 3, 3, 3, 2, 1, 0], "the lags")


@pytest.mark.parametrize("age_s", [5 * 86_400, -1800])
def test_event_times(world, age_s):
    """The time lag is how long a record has waited, also after a restart."""
    start(world)
    world.create("events")
    producer, began = Producer({"bootstrap.servers": world.bootstrap}), time.time()
    producer.produce("events", "x", timestamp=int((time.time() - age_s) * 1000))
    producer.flush(TIMEOUT)
    moldau(world, "group seek billing --topic events --to-earliest")
    time.sleep(1)
    for _ in range(2):
        for seconds in (as_json(world, "group describe billing")["partitions"][0]["lag_seconds"], metric(world, r"moldau_group_lag_seconds\{.*\}")):
            check(1 <= seconds <= time.time() - began + 0.1, f"the time lag is {seconds}")
        world.node.stop()
        world.node.start()


def test_rejected_records(world):
    start(world)
    world.create("sensors")
    producer = Producer({"bootstrap.servers": world.bootstrap, "client.id": "collector"})
    for _ in range(20):
        producer.produce("sensors", "21.5", timestamp=int(time.time() * 1000) + 7_200_000)
        producer.flush(TIMEOUT)
    equal(metric(world, 'moldau_rejected_records_total{topic="sensors",client_id="collector",reason="INVALID_TIMESTAMP"}'), 20, "the metric")
    report = moldau(world, "doctor", code=10).stdout
    check(all(text in report for text in ("sensors", "collector", "INVALID_TIMESTAMP", "20 records")), report)
    lines = re.findall("rejected 1 record .*sensors.*collector.*INVALID_TIMESTAMP", (world.node.directory / "node.log").read_text())
    equal(len(lines), 1, "the log lines")


@pytest.mark.parametrize("protocol,is_enabled", [("classic", True), ("consumer", True), ("classic", False)])
def test_running_group_reads_added_partitions(world, protocol, is_enabled):
    start(world, moldau_group_added_partitions_from_start=str(is_enabled).lower())
    world.create("orders")
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "billing", "group.protocol": protocol, "enable.partition.eof": True,
                         "topic.metadata.refresh.interval.ms": 500})
    world.callback(consumer.close)
    consumer.subscribe(["orders"], on_assign=lambda *_: None)  # so that only poll() takes on partitions
    check(consumer.poll(TIMEOUT).error(), "the group is at the end")
    moldau(world, "topic alter orders --partitions 2")
    moldau(world, "produce orders -p 1", "early\n")
    while (message := consumer.poll(TIMEOUT)).partition() != 1 or (message.error() and message.offset() == 0):
        pass
    equal(message.error() is None, is_enabled, "whether the first event of the added partition is its record")
    equal(consumer.committed([TopicPartition("orders", 0)], TIMEOUT)[0].offset < 0, True, "whether the old partition is left alone")


def test_offset_delete(world):
    start(world)
    for topic in ("old", "new"):
        check("was created with 1 partition" in moldau(world, f"produce {topic}", "x\n").stderr, "produce says that it creates a topic")
    moldau(world, "consume old new -g billing --from-beginning -e")
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "billing", "enable.partition.eof": True})
    world.callback(consumer.close)
    consumer.subscribe(["new"])
    consumer.poll(TIMEOUT)
    check("subscriptions" in moldau(world, "group offset-delete billing --topic new -y", code=1).stderr, "a subscribed topic is refused")
    moldau(world, "group offset-delete billing --topic old -y")
    equal([partition["topic"] for partition in as_json(world, "group describe billing")["partitions"]], ["new"], "the remaining topics")
    check("no such offsets" in moldau(world, "group offset-delete billing --topic old -y", code=1).stderr, "a repetition is an error")


def test_hidden_topics_are_not_called_healthy(world):
    world.node = world.start_node(authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer", allow_everyone_if_no_acl_found="true")
    world.create("orders")
    moldau(world, "cluster status")
    moldau(world, "acl add someone read --topic '*'")
    eventually(lambda: "orders" not in moldau(world, "topic list").stdout, "the topic is hidden")
    for command in ("cluster status", "doctor"):
        check("may be hidden" in moldau(world, command, code=11).stdout, f"{command} says so")


@pytest.mark.parametrize("acl", ["ANONYMOUS describe --deny --topic orders", "'*' all --deny --topic ord --prefix", "someone read --topic orders"])
def test_one_hidden_topic_is_not_called_healthy(world, acl):
    start(world, authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer", allow_everyone_if_no_acl_found="true")
    world.create("orders")
    moldau(world, "acl add ANONYMOUS all --topic orders-")
    moldau(world, "cluster status")
    moldau(world, f"acl add {acl}")
    eventually(lambda: "orders" not in moldau(world, "topic list").stdout, "the topic is hidden")
    check("may be hidden" in moldau(world, "cluster status", code=11).stdout, "cluster status says so")
    if acl.startswith("ANONYMOUS"):  # it takes seconds, and asks in the same way
        moldau(world, "produce open", "x\n")
        moldau(world, "group seek billing --topic open --to-latest")
        moldau(world, "acl add ANONYMOUS all --deny --group billing")
        eventually(lambda: "billing" in moldau(world, "acl list").stdout, "the group is hidden")
        report = moldau(world, "doctor", code=11).stdout
        check("may be hidden" in report and "Not examined: group billing" in report, report)
