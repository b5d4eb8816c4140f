"""Traps of programs that are built on Kafka, as listed under "What programs get wrong" in docs/compatibility.md.

Each test shows a trap with the program's default settings. It fails if a new version no longer has the trap.
"""
import collections
import json
import re
import shutil
import subprocess
import time
import urllib.request

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource

from tests.clients.ecosystem import install
from tests.clients.ecosystem.committed_offsets import offsets
from tests.clients.ecosystem.daemons import daemon
from tests.clients.ecosystem.test_collectors import config_directory, install_telegraf
from tests.clients.ecosystem.test_connectors import DEBEZIUM, JSON
from tests.clients.ecosystem.test_exporters import BURROW, scrape
from tests.clients.ecosystem.test_processing import APPLICATIONS, FAUST_PACKAGES, SPARK, python_application, spark_jars
from tests.clients.ecosystem.test_tools import run_tool
from tests.harness.application import Application, JavaApplication
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.command import as_json, moldau
from tests.harness.connect import Worker
from tests.harness.node import moldau_binary
from tests.harness.postgres import Postgres
from tests.harness.records import commit, committed, write
from tests.harness.share_groups import start_from_earliest
from tests.harness.transactions import Transactions

pytestmark = pytest.mark.qualify("installing it takes minutes")


def values(world, topic):
    return [value for _, value in committed(world.node, topic)]


def whole_output(application):
    return (application.directory / "output.log").read_text(errors="replace")


def findings(world, pitfalls, *options, **subject):
    """Returns the doctor's findings of these pitfalls that are about `subject`."""
    result = subprocess.run([moldau_binary(), "doctor", "--json", "-b", world.bootstrap, *options], capture_output=True,
                            text=True, timeout=TIMEOUT)
    check(result.returncode in (0, 10, 11), f"moldau doctor exited with code {result.returncode}: {result.stderr}")
    return [f for f in json.loads(result.stdout)["findings"] if f["pitfall"] in pitfalls and subject.items() <= f.items()]


def expect_finding(world, pitfall, mention="", **subject):
    """Apache Kafka does not report what its clients do."""
    if world.target == "moldau":
        found = eventually(lambda: findings(world, [pitfall], **subject), f"the doctor reports {pitfall} for {subject}")
        check(mention in json.dumps(found), f"the doctor does not mention {mention}: {found}")


def expect_rejection(world, topic, error):
    expect_finding(world, "rejected records", error, topic=topic)
    if world.target == "moldau":
        check(world.node.metric("moldau_rejected_records_total", topic=topic) > 0, "the metric counts no rejected record")
        eventually(lambda: any(topic in line and error in line for line in world.node.output(1000).splitlines()),
                   f"the node logs {error}")


def install_bento():
    def build(directory):
        shutil.copy(APPLICATIONS / "bento" / "main.go", directory)
        (directory / "go.mod").write_text("module local\n\ngo 1.27.0\n\nrequire github.com/warpstreamlabs/bento v1.20.0\n")
        install.run(["go", "build", "-mod=mod", "-o", "bento", "."], directory)
    return install.once("bento-v1.20.0", build) / "bento"


# ---- rejected records


def test_bytewax_drops_rejected_records(world):
    python = install.conda_program("python", "3.12") / "python"  # the last that Bytewax is built for
    packages = install.python_packages("bytewax==0.21.1", "confluent-kafka==2.16.2", python=python)
    world.create("orders", max_message_bytes=1000)
    run_tool("env", f"PYTHONPATH={packages}", python, APPLICATIONS / "bytewax_orders.py", world.bootstrap,
             "apple", "melon" * 1000, "plum")  # fails unless the exit code is 0
    equal(values(world, "orders"), ["apple", "plum"], "the stored orders")
    expect_rejection(world, "orders", "MESSAGE_TOO_LARGE")


def test_telegraf_loses_the_batch_of_a_future_metric(world):
    telegraf, now = install_telegraf(), int(time.time())
    metrics = world.directory / "metrics"
    metrics.write_text("".join(f"weather number={n} {now + 7200 * (n == 500)}000000000\n" for n in range(1000)))
    world.create("weather")

    def lost_metrics(setting=""):
        before, file = len(values(world, "weather")), world.directory / "telegraf.conf"
        file.write_text(f"""
            [[inputs.exec]]
            commands = ["cat {metrics}"]
            timeout = "{TIMEOUT}s"
            data_format = "influx"
            [[outputs.kafka]]
            brokers = ["{world.bootstrap}"]
            topic = "weather"
            {setting}
            """)
        run_tool(telegraf, "--once", "--config", file)
        return 1000 - (len(values(world, "weather")) - before)

    # Timing decides which metrics share a batch.
    eventually(lambda: lost_metrics() > 1, "valid metrics are lost too")
    expect_rejection(world, "weather", "INVALID_TIMESTAMP")
    equal(lost_metrics('producer_timestamp = "now"'), 0, "the metrics that are lost with the remedy")


# ---- settings


def test_kaf_drops_other_settings(world):
    kaf = install.go_program("github.com/birdayz/kaf/cmd/kaf", "github.com/birdayz/kaf", "v0.2.14")
    admin = AdminClient({"bootstrap.servers": world.bootstrap})

    def policy_once_changed(topic):
        def settings_if_changed():
            resource = ConfigResource(ConfigResource.Type.TOPIC, topic)
            settings = admin.describe_configs([resource])[resource].result(TIMEOUT)
            return settings["max.message.bytes"].value == "2000000" and settings
        return eventually(settings_if_changed, f"{topic} has the new setting")["cleanup.policy"].value

    world.create("prices", cleanup_policy="compact")
    run_tool(kaf, "--config", world.directory / "kaf.yaml", "-b", world.bootstrap,
             "topic", "add-config", "prices", "max.message.bytes", "2000000")
    equal(policy_once_changed("prices"), "delete", "the cleanup policy after kaf")
    expect_finding(world, "dropped settings", "cleanup.policy=compact", topic="prices")

    world.create("stock", cleanup_policy="compact")
    moldau(world, "topic alter stock --set max.message.bytes=2000000")
    equal(policy_once_changed("stock"), "compact", "the cleanup policy with the remedy")


# ---- commits


@pytest.mark.parametrize("packages, is_fixed", [(("faust-streaming==0.15.3", "aiokafka==0.14.0"), False), (FAUST_PACKAGES, True)])
def test_faust_stops_committing_at_a_gap(world, packages, is_fixed):
    world.node = world.start_node(log_cleaner_backoff_ms=100)
    world.create("orders", cleanup_policy="compact", segment_ms=100, min_cleanable_dirty_ratio=0)
    producer, keys = Producer({"bootstrap.servers": world.bootstrap}), []

    def order(key):
        keys.append(key)
        producer.produce("orders", f"order of {key}", key)
        equal(producer.flush(TIMEOUT), 0, "unacknowledged records")

    def is_compacted():
        order(f"customer {len(keys)}")  # rolls the segment
        return values(world, "orders").count("order of bob") == 1

    for key in ("ann", "bob", "bob", "bob", "bob"):
        order(key)
    eventually(is_compacted, "offsets 1 to 3 are removed")

    with python_application(world, "faust_orders", *packages) as shop:
        def process(key):
            order(key)
            shop.expect(lambda: f"order of {key}" in shop.output(), f"the order of {key} is processed")

        shop.start(world.bootstrap)
        process("eve")
        shop.expect(lambda: offsets(world.node, "shop"), "Faust commits")
        process("joe")
        if is_fixed:
            shop.expect(lambda: offsets(world.node, "shop") == {0: len(keys)}, "Faust commits everything")
            return
        time.sleep(10)  # Faust commits every 2.8 s
        equal(offsets(world.node, "shop"), {0: 1}, "the committed offset")
        if world.target == "moldau":
            shop.expect(lambda: "Faust stops" in str(findings(world, ["lag", "poison record"], "--since", "20s", group="shop")),
                        "the doctor names the cause")
        shop.stop()
        shop.start(world.bootstrap)
        shop.expect(lambda: offsets(world.node, "shop") == {0: len(keys)}, "Faust commits everything after a restart")


def abort_offset_commit(world):
    """Leaves group `shop` with a lag of 8, after an aborted transaction that would have made it 1."""
    world.node = world.start_node(offsets_topic_num_partitions=1)
    world.create("orders")
    write(world.node, "orders", ["apple"] * 10)
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "shop"})
    commit(consumer, [TopicPartition("orders", 0, 2)])
    producer = Transactions(world.bootstrap, "till").producer
    producer.begin_transaction()
    producer.send_offsets_to_transaction([TopicPartition("orders", 0, 9)], consumer.consumer_group_metadata(), TIMEOUT)
    producer.abort_transaction(TIMEOUT)
    consumer.close()
    equal(as_json(world, "group list")[0]["lag"], 8, "the lag that moldau group list shows")


@pytest.mark.on_path("burrow")
def test_burrow_counts_aborted_commits(world):
    abort_offset_commit(world)
    port = world.port + 10
    directory = config_directory(world, "burrow.toml", BURROW.format(node=world.bootstrap, port=port))

    def lag():
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/kafka/here/consumer/shop/lag", timeout=TIMEOUT) as page:
                return json.load(page)["status"]["totallag"]
        except OSError:
            return None

    with daemon(directory, "burrow", "--config-dir", directory):
        eventually(lambda: lag() == 1, "Burrow reports the lag of the aborted commit")


@pytest.mark.on_path("kminion")
def test_kminion_counts_aborted_commits(world):
    abort_offset_commit(world)
    # KMinion reports no lag while a partition of the offsets topic ends with a transaction marker.
    other = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "other"})
    commit(other, [TopicPartition("orders", 0, 10)])
    other.close()
    port = world.port + 10

    def lags():
        samples = scrape(port).get("kminion_kafka_consumer_group_topic_partition_lag", {})
        return [lag for labels, lag in samples.items() if ("group_id", "shop") in labels]

    for mode, lag in (("offsetsTopic", 1), ("adminApi", 8)):
        with daemon(world.directory, "env", f"KAFKA_BROKERS={world.bootstrap}", "EXPORTER_HOST=127.0.0.1",
                    f"EXPORTER_PORT={port}", f"MINION_CONSUMERGROUPS_SCRAPEMODE={mode}", "kminion"):
            eventually(lambda lag=lag: lags() == [lag], f"KMinion reports a lag of {lag} in mode {mode}")


# ---- aborted records


def faust_reader(world, is_fixed):
    return python_application(world, "faust_orders", *FAUST_PACKAGES), [world.bootstrap, *["exactly_once"] * is_fixed]


def faststream_reader(world, is_fixed):
    return (python_application(world, "faststream_orders", "faststream==0.7.9", "aiokafka==0.15.0"),
            [world.bootstrap, *["read_committed"] * is_fixed])


def spark_reader(world, is_fixed):
    return (python_application(world, "spark_orders", f"pyspark=={SPARK}"),
            [spark_jars(), world.bootstrap, *["read_committed"] * is_fixed])


def telegraf_reader(world, _):
    directory = config_directory(world, "telegraf.conf", f"""
        [agent]
        flush_interval = "200ms"
        [[inputs.kafka_consumer]]
        brokers = ["{world.bootstrap}"]
        topics = ["orders"]
        version = "2.8.0"
        data_format = "influx"
        [[outputs.file]]
        files = ["stdout"]
        """)
    return Application(directory, "Telegraf", [install_telegraf()]), ["--config", "telegraf.conf"]


def bento_reader(component, brokers):
    def reader(world, _):
        settings = {"http": {"enabled": False}, "output": {"stdout": {}}, "input": {
            component: {brokers: [world.bootstrap], "topics": ["orders"], "consumer_group": "shop"}}}
        directory = config_directory(world, "bento.yaml", json.dumps(settings))
        return Application(directory, "Bento", [install_bento()]), ["-c", "bento.yaml"]
    return reader


# Each returns an application that prints the topic `orders`, and its arguments.
READERS = {"faust": faust_reader, "faststream": faststream_reader, "spark": spark_reader, "telegraf": telegraf_reader,
           "bento_kafka": bento_reader("kafka", "addresses"), "bento_kafka_franz": bento_reader("kafka_franz", "seed_brokers")}


def shown_orders(world, name, is_fixed):
    """Commits apple, aborts melon and commits plum. Returns which of them a program shows."""
    application, arguments = READERS[name](world, is_fixed)
    world.create("orders")
    producer = Transactions(world.bootstrap, "till").producer
    for fruit in ("apple", "melon", "plum"):
        producer.begin_transaction()
        producer.produce("orders", f"{fruit} pieces=1")  # a valid metric for Telegraf
        equal(producer.flush(TIMEOUT), 0, "unacknowledged records")
        (producer.abort_transaction if fruit == "melon" else producer.commit_transaction)(TIMEOUT)
    eventually(lambda: len(values(world, "orders")) == 2, "the transactions are complete")

    def shown():
        return set(re.findall(r"\b(apple|melon|plum)\S* pieces=1", whole_output(application)))

    with application:
        application.start(*arguments)
        application.expect(lambda: len(shown()) >= (2 if is_fixed else 3), "the orders are shown", 180)
    return shown()


@pytest.mark.parametrize("name", READERS)
def test_aborted_records_are_shown(world, name):
    equal(shown_orders(world, name, is_fixed=False), {"apple", "melon", "plum"}, "the orders")
    expect_finding(world, "aborted records", "read_committed", topic="orders")


@pytest.mark.parametrize("name", ["faust", "faststream", "spark"])
def test_aborted_records_can_be_hidden(world, name):
    equal(shown_orders(world, name, is_fixed=True), {"apple", "plum"}, "the orders")
    equal(findings(world, ["aborted records"]), [], "the doctor's findings")


# ---- share groups

JOBS = [str(number) for number in range(120)]  # 12 s of work


def spring_worker(world):
    """Writes JOBS for a group whose locks last 10 s. Returns a worker, and a function that counts each job's runs."""
    worker = JavaApplication(world.directory / "jobs", APPLICATIONS / "SpringJobs.java",
                             "org.springframework.boot:spring-boot-starter-kafka:4.2.0", logger=())
    world.node = world.start_node(group_share_min_record_lock_duration_ms=10_000)
    world.create("jobs")
    start_from_earliest(world, "workers", "share.record.lock.duration.ms=10000")
    write(world.node, "jobs", JOBS)
    return world.enter_context(worker), lambda: collections.Counter(re.findall(r"^done (\d+)\n", whole_output(worker), re.M))


def test_spring_share_listener_outlasts_its_locks(world):
    worker, runs = spring_worker(world)
    worker.start(f"bootstrap.servers={world.bootstrap}")
    worker.expect(lambda: min(map(runs().__getitem__, JOBS)) >= 2, "every job runs twice, even the first")
    expect_finding(world, "expired locks", "record_limit", topic="jobs", group="workers")


def test_spring_share_listener_with_a_record_limit(world):
    worker, runs = spring_worker(world)
    worker.start(f"bootstrap.servers={world.bootstrap}", "share.acquire.mode=record_limit", "max.poll.records=2")
    worker.expect(lambda: len(runs()) == len(JOBS) and as_json(world, "group list")[0]["lag"] == 0, "every job is acknowledged")
    equal(runs(), collections.Counter(JOBS), "the runs of each job")
    equal(findings(world, ["expired locks"]), [], "the doctor's findings")


# ---- order


@pytest.mark.parametrize(("output", "brokers"), [("kafka", "addresses"), ("kafka_franz", "seed_brokers")])
def test_bento_reorders_a_key(world, output, brokers):
    bento, numbers = install_bento(), list(range(2000))
    world.create("prices")

    def stored_numbers(**more):
        before, file = len(values(world, "prices")), world.directory / "bento.yaml"
        file.write_text(json.dumps({"http": {"enabled": False}, "input": {"stdin": {}}, "output": {
            output: {brokers: [world.bootstrap], "topic": "prices", "key": "apple", **more}}}))
        run_tool(bento, "-c", file, stdin="".join(f"{number}\n" for number in numbers))
        stored = [int(value) for value in values(world, "prices")[before:]]
        equal(sorted(stored), numbers, "the stored records")
        return stored

    eventually(lambda: stored_numbers() != numbers, "the records are out of order")  # its writers race
    equal(stored_numbers(max_in_flight=1), numbers, "the order with the remedy")


# ---- snapshots

# Holds a query at row 50 until the sequence changes. Unlike a table, a sequence is not part of the snapshot.
GATE = """
CREATE SEQUENCE gate;
CREATE FUNCTION passes_gate(id int) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
  WHILE id = 50 AND (SELECT last_value FROM gate) = 1 LOOP PERFORM pg_sleep(0.1); END LOOP;
  RETURN true;
END $$
"""


def test_debezium_repeats_an_interrupted_snapshot(world):
    with Postgres(world.directory / "postgres", world.port + 11, wal_level="logical") as database, \
            Worker(world.directory / "debezium", world.node, world.port + 10,
                   f"io.debezium:debezium-connector-postgres:{DEBEZIUM}",
                   {"exactly.once.source.support": "enabled", **JSON}) as worker:
        def connect(name):
            world.create(f"{name}.public.fruit")
            worker.run(name, {
                "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "exactly.once.support": "required",
                "database.hostname": "127.0.0.1", "database.port": database.port, "database.user": "me",
                "database.dbname": "postgres", "plugin.name": "pgoutput", "topic.prefix": name, "slot.name": name,
                "snapshot.fetch.size": 10, "snapshot.select.statement.overrides": "public.fruit",
                "snapshot.select.statement.overrides.public.fruit": "SELECT * FROM fruit WHERE passes_gate(id)"})

        def operations(name):
            """Returns the operations of each row: r for a snapshot's read, c for an insert, d for a delete."""
            rows = collections.defaultdict(str)
            for key, value in committed(world.node, f"{name}.public.fruit"):
                rows[json.loads(key)["id"]] += json.loads(value)["op"] if value else ""
            return rows

        database.sql("CREATE TABLE fruit (id int PRIMARY KEY); INSERT INTO fruit SELECT generate_series(1, 100)")
        database.sql(GATE)
        worker.start()
        connect("shop")
        worker.expect(lambda: operations("shop")[2], "the first rows are committed")
        worker.kill()
        database.sql("DELETE FROM fruit WHERE id = 1; SELECT setval('gate', 2)")
        worker.start()
        worker.expect(lambda: operations("shop")[100], "the snapshot is complete")
        database.sql("INSERT INTO fruit VALUES (101)")
        worker.expect(lambda: operations("shop")[101], "a change after the delete is in the topic")
        rows = operations("shop")
        equal((rows[1], rows[2], rows[100], rows[101]), ("r", "rr", "r", "c"), "the operations of rows 1, 2, 100 and 101")

        connect("again")
        worker.expect(lambda: operations("again")[101], "a new connector has filled an empty topic")
        equal(operations("again"), dict.fromkeys(range(2, 102), "r"), "the operations after starting over")
