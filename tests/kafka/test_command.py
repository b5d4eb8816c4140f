"""The moldau command as a client of Apache Kafka."""
import json
import subprocess

from confluent_kafka import Consumer

from tests.default.test_schedule_commands import JOURNAL, moldau
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record
from tests.harness.node import moldau_binary


def test_consumer_group(world):
    """list, describe, seek and delete work with a consumer protocol (KIP-848) group on Apache Kafka."""
    kafka = world.new_node(target="kafka")

    def group(*args):
        result = subprocess.run([moldau_binary(), "group", *args, "--json", "-b", kafka.bootstrap], capture_output=True, text=True, timeout=TIMEOUT)
        return json.loads(result.stdout or result.stderr)

    kafka.start()
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap, "group.id": "newer", "group.protocol": "consumer", "enable.auto.commit": False})
    try:
        subprocess.run([moldau_binary(), "topic", "create", "orders", "-p", "2", "-b", kafka.bootstrap], check=True, stdout=subprocess.DEVNULL)
        world.client("librdkafka").produce(kafka.bootstrap, "orders", [Record(None, b"x", partition=1) for _ in range(5)])
        consumer.subscribe(["^ord.*"])
        eventually(lambda: consumer.poll(0.1) is None and len(consumer.assignment()) == 2, "the consumer has both partitions")

        equal(group("list"), [{"group": "newer", "state": "Stable", "type": "consumer", "protocol_type": "consumer", "members": 1,
                               "lag": None}], "the list")
        description = group("describe", "newer")
        member = description["members"][0]
        equal((description["state"], description["assignor"], description["epoch"] >= member["epoch"] > 0), ("Stable", "uniform", True), description)
        equal((member["protocol"], member["assignment"], member["target"]), ("consumer", {"orders": [0, 1]}, {"orders": [0, 1]}), member)
        check("ord.*" in member["topic_regex"], member)

        check("has 1 member" in group("seek", "newer", "--to-offset", "3", "--topic", "orders:1")["error"]["message"], "seek was not rejected")
        equal(group("delete", "newer", "-y")["error"]["name"], "NON_EMPTY_GROUP", "the result of delete")
        consumer.close()
        equal(group("seek", "newer", "--to-offset", "3", "--topic", "orders:1")["offsets"][0]["after"], 3, "the new offset")
        description = group("describe", "newer")
        equal((description["state"], description["members"], description["partitions"][0]["lag"]), ("Empty", [], 2), description)
        equal(group("delete", "newer", "-y"), {"group": "newer", "deleted": True}, "the result of delete")
        equal(group("list"), [], "the list at the end")
    finally:
        kafka.kill()


def test_schedule_topic(world):
    """If Apache Kafka has kept only a schedule topic's marker config, commands report that and delete nothing."""
    world.node = world.start_node(target="kafka")
    world.create("later", message_timestamp_type="LogAppendTime", max_compaction_lag_ms=2**63 - 2)
    world.create(JOURNAL)
    moldau(world, "produce later", "waits\n")
    for args, code in (("topic describe later", 0), ("topic cancel later --all", 1)):
        result = moldau(world, args, codes=(code,))
        check("Apache Kafka" in result.stdout + result.stderr, result)
    equal(moldau(world, "consume later --from-beginning -e").stdout, "waits\n", "the records")
    report = moldau(world, "doctor", codes=(10,)).stdout
    check("Kafka deletes pending records" in report and "later has no target" in report, report)
    check(JOURNAL not in moldau(world, "topic list").stdout, "the journal is listed like an ordinary topic")
