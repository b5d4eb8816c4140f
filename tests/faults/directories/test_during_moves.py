"""Moves partitions between log directories (KIP-113) during compaction, DeleteRecords and retention."""
import json
import random
import threading
import time

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.directories import log_dirs, node_with_directories, log_dir_of, reassign, wait_for_moves
from tests.harness.log_files import dump_log_errors
from tests.harness.reading import with_retries

QUIET = {"log_level": 0}


def create(world, node, topic, *configs, partitions=1):
    config_args = [arg for config in configs for arg in ("--config", config)]
    world.tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, "--create", "--topic", topic, "--partitions", str(partitions), *config_args).ok()


def configure(world, node, kind, name, setting):
    world.tools.run("kafka-configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", kind, "--entity-name", name,
                    "--add-config", setting).ok()


def throttle(world, node, bytes_per_second):
    configure(world, node, "brokers", "1", f"replica.alter.log.dirs.io.max.bytes.per.second={bytes_per_second}")


def other_directory(world, node, partition):
    return next(d for d in node.directories if d.name != log_dir_of(world, node, partition))


def read(node, topic, partition=0, isolation="read_uncommitted"):
    """Returns all records that are visible at this isolation level, as [(offset, key, value)]."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True,
                         "isolation.level": isolation, "auto.offset.reset": "error", **QUIET})
    start = with_retries(lambda: consumer.get_watermark_offsets(TopicPartition(topic, partition), timeout=TIMEOUT)[0])
    consumer.assign([TopicPartition(topic, partition, start)])
    found = []
    while True:
        message = consumer.poll(TIMEOUT)
        check(message is not None, f"timed out reading {topic}-{partition} after {len(found)} records")
        if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
            consumer.close()
            return found
        check(not message.error(), f"{topic}-{partition}: {message.error()}")
        found.append((message.offset(), message.key(), message.value()))


def check_files(world, node):
    """Stops the node. Each partition must be in exactly one directory, and kafka-dump-log must report no errors."""
    node.stop()
    names = [f.name for d in node.directories for f in d.glob("*-*") if f.is_dir() and not f.name.endswith("-delete")]
    equal(sorted(n for n in set(names) if names.count(n) > 1), [], "partitions in two directories")
    equal([n for n in names if n.endswith(("-future", "-stray"))], [], "leftover future or stray logs")
    for directory in node.directories:
        equal(dump_log_errors(world.tools, directory), [], f"errors reported by kafka-dump-log in {directory.name}")


class KeyedLoad(threading.Thread):
    """Writes and deletes keys in a compacted topic, and keeps trying while the node is down."""

    def __init__(self, node, topic, seed):
        super().__init__(daemon=True)
        self.node, self.topic, self.rng = node, topic, random.Random(seed)
        self.stopping, self.errors, self.latest, self.sent = threading.Event(), [], {}, 0

    def run(self):
        producer = Producer({"bootstrap.servers": self.node.bootstrap, "enable.idempotence": True, "acks": "all", "linger.ms": 3, "message.timeout.ms": 0,
                             "retry.backoff.ms": 20, "retry.backoff.max.ms": 100, "reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 50, **QUIET})
        while not self.stopping.is_set():
            key = b"%03d" % self.rng.randrange(300)
            value = None if self.rng.random() < 0.3 else b"%07d " % self.sent + b"x" * self.rng.randrange(1500)
            while True:
                try:
                    producer.produce(self.topic, value, key, on_delivery=lambda e, m: e and self.errors.append(str(e)))
                    break
                except BufferError:
                    producer.poll(0.02)
            self.latest[key], self.sent = value, self.sent + 1
            producer.poll(0)
            if self.sent % 20 == 0:
                time.sleep(0.005)
        if producer.flush(TIMEOUT):
            self.errors.append(f"{len(producer)} records were not acknowledged")


def test_compaction_during_moves(world):
    """The latest record for each key survives compaction, moves and crashes, and deleted keys stay deleted."""
    node = node_with_directories(world, "moldau", "compacted", log_cleaner_backoff_ms=100, log_cleaner_min_cleanable_ratio=0.01, log_segment_delete_delay_ms=200)
    with node:
        node.start()
        create(world, node, "keyed", "cleanup.policy=compact", "segment.bytes=1048576", "delete.retention.ms=300", "max.compaction.lag.ms=1000",
               "segment.ms=1000")
        load = KeyedLoad(node, "keyed", world.options.seed)
        load.start()
        try:
            for number in range(12 * world.options.scale):
                time.sleep(random.uniform(0.3, 1.5))
                reassign(world, node, {"keyed-0": other_directory(world, node, "keyed-0")}, "execute").ok()
                if number % 4 == 1:
                    time.sleep(random.uniform(0, 0.3))
                    node.kill()
                    node.start()
        finally:
            load.stopping.set()
        load.join(TIMEOUT)
        equal(load.errors, [], "producer errors")
        wait_for_moves(world, node)
        configure(world, node, "topics", "keyed", "segment.ms=200")

        def contents():
            return {key: value for _, key, value in read(node, "keyed")}
        equal({k: v for k, v in contents().items() if v}, {k: v for k, v in load.latest.items() if v}, "the latest record for each key")
        eventually(lambda: len(read(node, "keyed")) < load.sent // 2, f"the cleaner has removed half of the {load.sent} records")
        node.kill()
        node.start()
        equal({k: v for k, v in contents().items() if v}, {k: v for k, v in load.latest.items() if v}, "the latest record for each key after a crash")
        check_files(world, node)


def test_log_start_offset_advances_during_move(world):
    """Records removed by DeleteRecords or retention during a move stay deleted."""
    node = node_with_directories(world, "moldau", "shortened", log_retention_check_interval_ms=300, log_segment_delete_delay_ms=200, log_initial_task_delay_ms=100,
                                 log_flush_offset_checkpoint_interval_ms=500, log_flush_start_offset_checkpoint_interval_ms=500)
    with node:
        node.start()
        create(world, node, "short", "segment.bytes=1048576")
        producer = Producer({"bootstrap.servers": node.bootstrap, "enable.idempotence": True, "acks": "all", "linger.ms": 5, "batch.num.messages": 10, **QUIET})

        def write(first, count):
            failed = []
            for n in range(first, first + count):
                producer.produce("short", b"%06d" % n + b"x" * 2000, partition=0, on_delivery=lambda e, m: e and failed.append(e))
            equal((producer.flush(TIMEOUT), failed), (0, []), "unacknowledged and rejected records")

        def log_start_offset():
            return int(world.tools.run("kafka-get-offsets", "--bootstrap-server", node.bootstrap, "--topic", "short", "--time", "-2").ok().split(":")[2])

        def numbers():
            return [(offset, int(value[:6])) for offset, _, value in read(node, "short")]

        def check_contents(start, end, what):
            equal(log_start_offset(), start, f"the log start offset {what}")
            equal(numbers(), [(n, n) for n in range(start, end)], f"the records {what}")

        write(0, 2000)
        target = other_directory(world, node, "short-0")
        throttle(world, node, 100_000)
        reassign(world, node, {"short-0": target}, "execute").ok()
        eventually(lambda: log_dirs(world, node)[target.name]["partitions"].get("short-0*", [0])[0] > 250_000, "100 records are copied")
        throttle(world, node, 10_000)
        # Both DeleteRecords offsets are mid-segment. The move has already copied offset 100, but not offset 1100.
        for number, before in enumerate((100, 1100)):
            plan = node.directory / "delete.json"
            plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "short", "partition": 0, "offset": before}]}))
            world.tools.run("kafka-delete-records", "--bootstrap-server", node.bootstrap, "--offset-json-file", plan).ok()
            equal(log_start_offset(), before, "the log start offset after DeleteRecords")
            write(2000 + 50 * number, 50)
        check(log_dir_of(world, node, "short-0") != target.name, "the move completed before the records were deleted")
        throttle(world, node, 100_000_000)
        wait_for_moves(world, node)
        equal(log_dir_of(world, node, "short-0"), target.name, "the log's directory")
        check_contents(1100, 2100, "after the move")
        # The checkpoint has an entry for a log only if its start offset is mid-segment.
        checkpoint, segment = target / "log-start-offset-checkpoint", target / "short-0" / f"{1100:020}.log"
        eventually(lambda: segment.exists() or (checkpoint.exists() and "short 0 1100" in checkpoint.read_text()), "the log start offset is persisted")
        node.kill()
        node.start()
        check_contents(1100, 2100, "after the move and a crash")

        # Now let retention advance the log start offset while the partition moves back.
        original_directory = other_directory(world, node, "short-0")
        throttle(world, node, 10_000)
        reassign(world, node, {"short-0": original_directory}, "execute").ok()
        configure(world, node, "topics", "short", "retention.bytes=1000000")
        retained_start = eventually(lambda: log_start_offset() > 1100 and log_start_offset(), "retention removes segments during the move")
        write(2100, 50)
        check(log_dir_of(world, node, "short-0") != original_directory.name, "the move completed before retention ran")
        throttle(world, node, 100_000_000)
        wait_for_moves(world, node)
        equal(log_dir_of(world, node, "short-0"), original_directory.name, "the log's directory")
        start = log_start_offset()
        check(start >= retained_start, f"the log start offset went back from {retained_start} to {start}")
        check_contents(start, 2150, "after the move back")
        node.kill()
        node.start()
        check_contents(start, 2150, "after the move back and a crash")
        equal(log_dirs(world, node)[target.name]["partitions"], {k: v for k, v in log_dirs(world, node)[target.name]["partitions"].items()
                                                                 if not k.startswith("short-")}, "partitions in the old directory")
        check_files(world, node)
