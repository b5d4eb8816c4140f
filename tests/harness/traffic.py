"""Traffic: Java and librdkafka clients that use a topic while a test injects faults.

tests/programs/clients/README.md describes the clients and the events they report.
"""
import bisect
import contextlib
import json
import subprocess
import sys
import time

from tests.harness import apache_kafka, history
from tests.harness.checks import TIMEOUT, check, eventually, settle
from tests.harness.clients import BUILT, Librdkafka, Record
from tests.harness.log_files import batches, difference
from tests.harness.node import PROGRAMS
from tests.harness.tools import CLASSES

LIBRDKAFKA_PROGRAM = PROGRAMS / "clients" / "traffic.py"
JVM = ("-Xmx256m", *apache_kafka.SMALL_JVM[1:])

JAVA = ({"kind": "producer", "name": "java"}, {"kind": "transactions", "name": "transactions"},
        {"kind": "reader", "name": "java-reader"})
LIBRDKAFKA = ({"kind": "producer", "name": "librdkafka", "settings": {"compression.type": "lz4"}},
              {"kind": "reader", "name": "librdkafka-reader"})


class Program:
    """A process that runs clients and writes their events to a file."""

    def __init__(self, library, clients, path, version=apache_kafka.VERSION):
        """`library` is "java", "librdkafka" or "franz-go"."""
        command = [BUILT / "franz-go", "traffic"] if library == "franz-go" else [sys.executable, LIBRDKAFKA_PROGRAM]
        if library == "java":
            command = apache_kafka.java("Traffic", jvm=JVM, level="ERROR", classpath=[CLASSES], version=version)
        self.names = {client["name"] for client in clients}
        self.events, self.has_finished_writing = [], False
        self.errors = path.with_suffix(".err")
        with open(path, "w") as out, open(self.errors, "w") as err:
            self.process = subprocess.Popen([*command, json.dumps(clients)], stdin=subprocess.PIPE, stdout=out,
                                            stderr=err, text=True)
        self.reports = open(path)

    def update(self):
        """Appends the events reported since the last call to `events`. Fails if the process has crashed."""
        code = self.process.poll()
        check(not code, f"the client process exited with code {code}:\n{self.errors.read_text()[-2000:]}")
        while True:
            position = self.reports.tell()
            line = self.reports.readline()
            if not line.endswith("\n"):
                self.reports.seek(position)
                return
            if line == "written\n":
                self.has_finished_writing = True
            else:
                self.events.append(history.event(line[:-1]))

    def next_phase(self):
        """The first call stops the writers; the second stops the readers."""
        self.process.stdin.write("\n")
        self.process.stdin.flush()

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.reports.close()


class Traffic:
    def __init__(self, cluster, topic, java=JAVA, librdkafka=LIBRDKAFKA, pause_ms=10):
        """Starts the clients, and waits until each has written or read a record. The topic must exist and be empty."""
        self.cluster, self.topic, self.partitions = cluster, topic, len(cluster.metadata().topics[topic])
        options = {"bootstrap": cluster.bootstrap, "topic": topic, "partitions": self.partitions, "pause_ms": pause_ms}
        self.programs = [Program(library, [options | client for client in clients], cluster.directory / f"{topic}-{library}.txt",
                                 cluster.tools.version) for library, clients in (("librdkafka", librdkafka), ("java", java)) if clients]
        names = set().union(*(p.names for p in self.programs))
        settle(lambda: names - {e.client for e in self.events()})

    def events(self):
        for program in self.programs:
            program.update()
        return [e for program in self.programs for e in program.events]

    def await_writes(self):
        """Waits for two successive new acknowledgments on every partition. One is not enough, because it may be for
        a record written before this call.
        """
        partitions = set(range(self.partitions))
        for _ in range(2):
            since = time.monotonic() * 1000
            settle(lambda: partitions - {e.details[0] for e in history.of_kind(self.events(), "acknowledged") if e.time > since})

    def finish(self):
        """Stops the writers, waits for the readers to catch up, and checks the clients' history against the topic.
        Returns the topic's records: partition -> [(offset, (producer, number))].
        """
        self.cluster.ensure_healthy()
        for program in self.programs:
            program.next_phase()
        eventually(lambda: self.events() and all(p.has_finished_writing for p in self.programs), "all records have a response")
        log = read(self.cluster, self.topic)
        settle(lambda: self.unread(log))
        for program in self.programs:
            program.next_phase()
            program.process.wait(TIMEOUT)
        self.check(log)
        return log

    def unread(self, log):
        """Returns the clients that have not yet reported the last record of each partition. In a group, any one
        member suffices. Fails if a client has failed, because it would never catch up.
        """
        events = self.events()
        failures = list(history.client_violations(events))
        check(not failures, "\n".join(map(str, failures[:10])))
        last = {(partition, records[-1][0]) for partition, records in log.items() if records}
        consumed = {}
        for e in events:
            if e.kind in ("read", "processed", "copied"):
                consumed.setdefault("the group" if e.kind == "processed" else e.client, set()).add(e.details[:2])
        return {client: sorted(last - records) for client, records in consumed.items() if last - records}

    def check(self, log):
        events = self.events()
        violations = [*history.client_violations(events), *history.reader_violations(events, log),
                      *history.writer_violations(events, log, writers(self.cluster, self.topic)),
                      *history.transaction_violations(events, log), *history.group_violations(events, log)]
        check(not violations, f"{len(violations)} violations:\n" + "\n".join(map(str, violations[:10])))
        check_replicas(self.cluster, self.topic)
        acknowledged = len(history.of_kind(events, "acknowledged"))
        duplicates = sum(map(len, log.values())) - acknowledged
        print(f"    {acknowledged} records acknowledged, {duplicates} sent twice by their clients")

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        for program in self.programs:
            program.kill()


def read(cluster, topic):
    """Returns the records that Traffic clients wrote to a topic, as a read_committed consumer sees them."""
    return read_partitions({"bootstrap.servers": cluster.bootstrap}, topic, cluster.metadata().topics[topic])


def read_partitions(settings, topic, partitions, is_busy=False):
    from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
    consumer = Consumer({"group.id": "none", "enable.auto.commit": False, "auto.offset.reset": "error",
                         "enable.partition.eof": True, "log_level": 0, **settings})
    log = {p: [] for p in partitions}
    consumer.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for p in log])
    remaining = set(log)
    # A partition that is written to all the time never reports its end.
    ends = {p: consumer.get_watermark_offsets(TopicPartition(topic, p), TIMEOUT)[1] for p in log} if is_busy else {}

    def poll_remaining():
        for message in consumer.consume(20_000, timeout=0.5):
            if message.error() is None:
                producer, number, _ = (message.value() or message.headers()[0][1]).decode().split(":", 2)
                log[message.partition()].append((message.offset(), (producer, int(number))))
                if is_busy and message.offset() >= ends[message.partition()]:
                    remaining.discard(message.partition())
            elif message.error().code() == KafkaError._PARTITION_EOF:
                remaining.discard(message.partition())
            else:
                raise AssertionError(f"reading {topic} failed: {message.error()}")
        return remaining

    with contextlib.closing(consumer):
        settle(poll_remaining)
    return log


def produce(brokers, topic, count, partitions=1, **settings):
    records = [Record(b"key %d" % n, b"x" * (n % 3000), partition=n % partitions) for n in range(count)]
    Librdkafka().produce(brokers, topic, records, **settings)


def records_of(log):
    return {partition: [record for _, record in records] for partition, records in log.items()}


def replica_directories(cluster, topic, partition):
    """Returns a partition's replica directories on running brokers, leader first."""
    state = cluster.metadata().topics[topic][partition]
    running = [b for b in map(cluster.broker, state.replicas) if b.running()]
    return [b.data / f"{topic}-{partition}" for b in sorted(running, key=lambda b: b.number != state.leader)]


def writers(cluster, topic):
    """Returns a function that looks up an offset's producer id and epoch in the leader's log."""
    logs = {p: list(batches(replica_directories(cluster, topic, p)[0])) for p in cluster.metadata().topics[topic]}

    def writer(partition, offset):
        log = logs[partition]
        return log[bisect.bisect(log, offset, key=lambda batch: batch.first) - 1].producer

    return writer


def high_watermarks(cluster, topic):
    from confluent_kafka import Consumer, TopicPartition
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "none", "log_level": 0})
    ends = {p: consumer.get_watermark_offsets(TopicPartition(topic, p), timeout=TIMEOUT)[1]
            for p in cluster.metadata().topics[topic]}
    consumer.close()
    return ends


def check_replicas(cluster, topic):
    """Waits until all replicas of each partition are byte-for-byte identical below the high watermark."""
    ends = high_watermarks(cluster, topic)

    def replica_differences():
        found = {f"{topic}-{p}": difference(replica_directories(cluster, topic, p), end) for p, end in ends.items()}
        return {partition: text for partition, text in found.items() if text}

    settle(replica_differences)
