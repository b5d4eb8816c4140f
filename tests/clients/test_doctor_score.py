"""The doctor's score: situations that real clients make, each examined ten times. It must name the trouble in every run,
and must have no warning in any run on a cluster that is unusual but healthy.

Situations run side by side, each on its own topic. `--since 20s` scales the doctor's thresholds down to seconds.
"""
import concurrent.futures
import contextlib
import json
import subprocess
import sys
import threading
import time

import confluent_kafka as kafka
import kafka as kafka_python
import pytest
from confluent_kafka import admin

from tests.clients.test_doctor import PITFALL_PROGRAMS, PITFALLS
from tests.harness.checks import TIMEOUT, equal, eventually
from tests.harness.command import moldau
from tests.harness.dev_cluster import DevCluster
from tests.harness.node import moldau_binary
from tests.harness.transactions import Transactions

pytestmark = pytest.mark.moldau_only("only Moldau reports clients and arrival times")

RUNS = 10
HOUR_MS = 3_600_000
TROUBLES, HEALTHY = {}, []


def trouble(pitfall, severity="warning"):
    return lambda situation: TROUBLES.setdefault(situation, (pitfall, severity))


def close_consumer(consumer):
    with contextlib.suppress(RuntimeError):  # a situation has closed it
        consumer.close()


class Scene(contextlib.ExitStack):
    """The topic `name`, a group of that name, and the clients that keep running on them."""

    def __init__(self, bootstrap, name):
        super().__init__()
        self.bootstrap, self.name, self.done = bootstrap, name, threading.Event()
        self.last_step = lambda: None  # for an event that must lie within the window

    def create(self, options=""):
        moldau(self, f"topic create {self.name} {options}")

    def every(self, seconds, action):
        def repeat():
            while not self.done.wait(seconds):
                action()
        thread = threading.Thread(target=repeat)
        thread.start()
        self.callback(thread.join)
        self.callback(self.done.set)

    def writer(self, count=1, value="x", age_ms=0, settings=None, **arguments):
        """Returns a function that writes `count` records."""
        producer = kafka.Producer({"bootstrap.servers": self.bootstrap, "log_level": 0, **(settings or {})})

        def write():
            for _ in range(count):
                producer.produce(self.name, value, timestamp=int(time.time() * 1000) - age_ms, **arguments)
            producer.flush(0.5)
        write()
        return write

    def consumer(self, subscribes=True, **settings):
        consumer = kafka.Consumer({"bootstrap.servers": self.bootstrap, "group.id": self.name, "auto.offset.reset": "earliest", "log_level": 0,
                                   "auto.commit.interval.ms": 1000, **{name.replace("_", "."): value for name, value in settings.items()}})
        self.callback(close_consumer, consumer)
        if subscribes:
            consumer.subscribe([self.name])
        else:
            consumer.assign([kafka.TopicPartition(self.name, 0, 0)])
        return consumer

    def reads(self, count, **options):
        """Starts a consumer that takes up to `count` records four times a second."""
        consumer = self.consumer(**options)
        self.every(0.25, lambda: consumer.consume(count, 0))

    def stops_after_one(self, **options):
        consumer = self.consumer(enable_auto_commit=False, **options)
        consumer.commit(consumer.poll(TIMEOUT), asynchronous=False)
        return consumer


def slow_consumer(scene, age_ms=0, **options):
    scene.create()
    scene.every(0.25, scene.writer(50, age_ms=age_ms))
    scene.reads(1, **options)


def rejected(scene, options="", **arguments):
    scene.create(options)
    scene.every(1, scene.writer(**arguments))


def blocked_group(scene, **options):
    scene.create()
    write = scene.writer()
    scene.job = Transactions(scene.bootstrap, scene.name)
    scene.job.begin(scene.name, "never committed")
    scene.every(0.5, write)
    scene.reads(100, **options)


@trouble("lag")
def slow(scene):
    slow_consumer(scene)


@trouble("lag")
def slow_in_the_new_protocol(scene):
    slow_consumer(scene, group_protocol="consumer")


@trouble("lag")
def slow_without_a_subscription(scene):
    slow_consumer(scene, subscribes=False)


@trouble("lag")
def slow_with_future_timestamps(scene):
    slow_consumer(scene, age_ms=-HOUR_MS // 2)


@trouble("lag")
def slow_with_event_times(scene):
    slow_consumer(scene, age_ms=48 * HOUR_MS)


@trouble("lag")
def slow_on_transactions(scene):
    scene.create()
    transactions = Transactions(scene.bootstrap, scene.name)
    scene.every(0.25, lambda: transactions.commit(scene.name, *"x" * 50))
    scene.reads(1)


@trouble("lag")
def stuck(scene):
    scene.create()
    scene.writer(10)
    scene.stops_after_one()


@trouble("lag")
def fetches_without_commits(scene):
    scene.create()
    scene.every(0.25, scene.writer())
    consumer = scene.stops_after_one()
    scene.every(0.25, lambda: consumer.consume(100, 0))


@trouble("lag")
def without_members(scene):
    scene.create()
    scene.writer(10)
    scene.stops_after_one().close()


@trouble("lag")
def stuck_before_its_first_commit_in_a_partition(scene):
    scene.create("--partitions 2")
    scene.writer(partition=0)
    scene.stops_after_one()
    scene.every(0.25, scene.writer(partition=1))


@trouble("lag", "critical")
def trimmed_before_reading(scene):
    scene.create()
    scene.writer(100)
    scene.stops_after_one()
    moldau(scene, f"topic trim {scene.name} --all --yes")


@trouble("offset beyond the log", "critical")
def beyond_the_end(scene):
    scene.create()
    scene.consumer(subscribes=False).commit(offsets=[kafka.TopicPartition(scene.name, 0, 500)], asynchronous=False)


@trouble("open transaction")
def behind_an_open_transaction(scene):
    blocked_group(scene)


@trouble("open transaction")
def blocked_before_its_first_commit(scene):
    blocked_group(scene, enable_auto_commit=False)


@trouble("unassigned partitions")
def added_partition_unnoticed(scene):
    scene.create()
    scene.writer()
    scene.stops_after_one()
    moldau(scene, f"topic alter {scene.name} --partitions 2")
    scene.writer(partition=1)


@trouble("unassigned partitions", "notice")
def dropped_topic(scene):
    scene.create()
    scene.writer(10)
    consumer = scene.stops_after_one()
    moldau(scene, "topic create replacement")
    consumer.subscribe(["replacement"])
    scene.every(0.25, lambda: consumer.poll(0))


@trouble("rejected records")
def timestamps_ahead(scene):
    rejected(scene, age_ms=-2 * HOUR_MS)


@trouble("rejected records")
def too_large(scene):
    rejected(scene, "--set max.message.bytes=200", value="x" * 500)


@trouble("rejected records")
def compacted_without_keys(scene):
    rejected(scene, "--set cleanup.policy=compact")


@trouble("rejected records")
def rejected_without_acks(scene):
    rejected(scene, "--set max.message.bytes=200", value="x" * 500, settings={"acks": 0})


@trouble("rejected records")
def rejected_in_kafka_python(scene):
    scene.create("--set max.message.bytes=200")
    producer = kafka_python.KafkaProducer(bootstrap_servers=scene.bootstrap, enable_idempotence=False)
    scene.callback(producer.close)
    scene.every(1, lambda: producer.send(scene.name, b"x" * 500))


@trouble("expired timestamps")
def older_than_the_retention(scene):
    scene.create()
    scene.every(0.25, scene.writer(age_ms=30 * 24 * HOUR_MS))


@trouble("commit on close", "notice")
def librdkafka_on_transactions(scene):
    scene.create()
    transactions = Transactions(scene.bootstrap, scene.name)
    scene.every(0.5, lambda: transactions.commit(scene.name, "x"))
    scene.reads(100)


@trouble("aborted records", "notice")
def reads_uncommitted(scene):
    scene.create()
    transactions = Transactions(scene.bootstrap, scene.name)
    scene.every(0.5, lambda: transactions.abort(scene.name, "x"))
    scene.reads(100, isolation_level="read_uncommitted")


@trouble("dropped settings")
def settings_replaced(scene):
    scene.create("--set cleanup.policy=compact")
    client = admin.AdminClient({"bootstrap.servers": scene.bootstrap})

    def replace():
        for settings in ({"cleanup.policy": "compact"}, {"segment.ms": "600000"}):
            for future in client.alter_configs([admin.ConfigResource("topic", scene.name, settings)]).values():
                future.result(TIMEOUT)
    scene.last_step = replace


@trouble("expired locks")
def acknowledges_too_late(scene):
    scene.create()
    moldau(scene, f"group alter {scene.name} --set share.record.lock.duration.ms=1000")
    scene.every(0.25, scene.writer())
    consumer = kafka.ShareConsumer({"bootstrap.servers": scene.bootstrap, "group.id": scene.name, "log_level": 0})
    scene.callback(consumer.close)
    consumer.subscribe([scene.name])
    scene.every(1.5, lambda: consumer.poll(1))


@trouble("overdue records")
def paced_by_a_stuck_group(scene):
    target = Scene(scene.bootstrap, "paced_target")
    scene.enter_context(target)
    target.create()
    target.writer()
    target.stops_after_one()
    scene.create(f"--deliver-to {target.name} --set moldau.schedule.group={target.name} moldau.schedule.max.ahead.records=1")
    scene.writer(20)


@trouble("stalled delivery")
def schedule_without_its_target(scene):
    moldau(scene, "topic create removed")
    scene.create("--deliver-to removed")
    moldau(scene, "topic delete removed --yes")
    scene.writer()


@HEALTHY.append
def stands_before_a_marker(scene):
    scene.create()
    Transactions(scene.bootstrap, scene.name).commit(scene.name, "x")
    scene.stops_after_one()


@HEALTHY.append
def stands_before_aborted_records(scene):
    scene.create()
    scene.writer()
    scene.stops_after_one()
    transactions = Transactions(scene.bootstrap, scene.name)
    scene.every(0.5, lambda: transactions.abort(scene.name, *"x" * 100))


@HEALTHY.append
def its_last_marker_was_deleted(scene):
    scene.create()
    Transactions(scene.bootstrap, scene.name).commit(scene.name, "x")
    scene.stops_after_one()
    moldau(scene, f"topic trim {scene.name} --all --yes")


@HEALTHY.append
def keeps_up_with_event_times(scene):
    scene.create()
    scene.every(0.25, scene.writer(20, age_ms=6 * 24 * HOUR_MS))
    scene.reads(1000)


@HEALTHY.append
def keeps_up_with_future_timestamps(scene):
    scene.create()
    scene.every(0.25, scene.writer(20, age_ms=-HOUR_MS // 2))
    scene.reads(1000)


@HEALTHY.append
def works_through_a_burst(scene):
    scene.create()
    scene.writer(5000)
    scene.reads(5)


@HEALTHY.append
def long_transaction_of_the_only_producer(scene):
    scene.create()
    scene.writer()
    scene.job = Transactions(scene.bootstrap, scene.name)
    scene.job.begin(scene.name, *"x" * 100)
    scene.reads(100)


@HEALTHY.append
def commits_rarely(scene):
    scene.create()
    scene.every(0.25, scene.writer(20))
    scene.reads(1000, auto_commit_interval_ms=4000)


@HEALTHY.append
def assigns_partitions_itself(scene):
    scene.create()
    scene.every(0.25, scene.writer(20))
    scene.reads(1000, subscribes=False)


@HEALTHY.append
def has_an_idle_added_partition(scene):
    scene.create()
    scene.writer()
    scene.stops_after_one()
    moldau(scene, f"topic alter {scene.name} --partitions 3")


def examine(bootstrap, since="20s"):
    result = subprocess.run([moldau_binary(), "doctor", "--json", "--since", since, "-b", bootstrap], stdout=subprocess.PIPE, timeout=TIMEOUT)
    return json.loads(result.stdout)


def examine_repeatedly(bootstrap, since="20s"):
    """The runs overlap, and begin at different points of the clients' cycles."""
    def run(number):
        time.sleep(0.7 * number)
        return examine(bootstrap, since)

    with concurrent.futures.ThreadPoolExecutor(RUNS) as pool:
        return list(pool.map(run, range(RUNS)))


def stage(world, bootstrap, situations):
    scenes = [world.enter_context(Scene(bootstrap, situation.__name__)) for situation in situations]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda situation, scene: situation(scene), situations, scenes))
    return scenes


def unnamed(report, expected):
    """Of the `expected` pitfalls and severities by topic or group, those that the report lacks."""
    named = {(finding.get(kind), finding["pitfall"], finding["severity"]) for finding in report["findings"] for kind in ("topic", "group")}
    return [name for name, (pitfall, severity) in expected.items() if not {(name, pitfall, severity), (name, pitfall, "critical")} & named]


def start_cluster(world):
    return world.enter_context(DevCluster("--override", "group.share.min.record.lock.duration.ms=1000", "log.retention.check.interval.ms=3600000",
                                          "log.initial.task.delay.ms=3600000")).bootstrap


@pytest.mark.filterwarnings("ignore:alter_configs has been deprecated")
def test_troubles_of_clients(world):
    bootstrap = start_cluster(world)
    scenes = stage(world, bootstrap, list(TROUBLES))
    expected = {situation.__name__: finding for situation, finding in TROUBLES.items()}
    time.sleep(15)  # the thresholds
    for scene in scenes:
        scene.last_step()
    equal([unnamed(report, expected) for report in examine_repeatedly(bootstrap)], [[]] * RUNS, "the troubles that each run has missed")


def test_example_pitfalls(world):
    """With these, there are more than 30 situations."""
    bootstrap = start_cluster(world)
    expected = {next(iter(subject.values())): (pitfall, "warning") for pitfall, (_, subject, _) in PITFALLS.items()
                if pitfall not in ("lag", "hot partition")}
    for pitfall, _ in expected.values():
        program = world.enter_context(subprocess.Popen([sys.executable, PITFALL_PROGRAMS / f"{PITFALLS[pitfall][0]}.py", bootstrap],
                                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        world.callback(program.kill)
    eventually(lambda: not unnamed(examine(bootstrap, "1m"), expected), "all pitfalls have developed")
    equal([unnamed(report, expected) for report in examine_repeatedly(bootstrap, "1m")], [[]] * RUNS, "the troubles that each run has missed")


def test_healthy_but_unusual(world):
    bootstrap = start_cluster(world)
    stage(world, bootstrap, HEALTHY)
    time.sleep(15)  # the thresholds
    for report in examine_repeatedly(bootstrap):
        equal([finding for finding in report["findings"] if finding["severity"] != "notice"], [], "the warnings")
        equal(report["healthy"], True, f"the verdict of {report}")
