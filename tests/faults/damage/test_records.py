"""Flips bits in a node's files and checks that clients and the scrubber notice."""
import contextlib
import json
import shutil
import struct
import subprocess
import time

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from tests.harness import schedules
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.log_files import faults_in_files, java_hash
from tests.harness.node import moldau_binary
from tests.harness.records import commit

TOPIC, RECORDS = "old", 900


def write(world, node):
    """Writes several segments of small batches."""
    world.node = node
    world.create(TOPIC, segment_bytes=1048576)
    failed = []
    producer = Producer({"bootstrap.servers": node.bootstrap, "acks": "all", "batch.num.messages": 5, "linger.ms": 5})
    for n in range(RECORDS):
        producer.produce(TOPIC, value=b"%06d " % n + b"x" * 3000, partition=0, on_delivery=lambda e, m: e and failed.append(e))
    equal((producer.flush(TIMEOUT), failed), (0, []), "records without a response, and those that were refused")


def batches(file):
    """Returns the batches of a segment as [(position, size, first offset, last offset)]."""
    data, found, position = file.read_bytes(), [], 0
    while position + 61 <= len(data):
        base, length = struct.unpack_from(">qi", data, position)
        last = base + struct.unpack_from(">i", data, position + 23)[0]
        found.append((position, 12 + length, base, last))
        position += 12 + length
    return found


def middle_segment(node):
    segments = sorted((node.data / f"{TOPIC}-0").glob("*.log"))
    check(len(segments) >= 3, f"the topic has {len(segments)} segments")
    return segments[1]


def flip_bit(file, position, bit=1):
    with open(file, "r+b") as f:
        f.seek(position)
        byte = f.read(1)[0]
        f.seek(position)
        f.write(bytes([byte ^ bit]))


def kcat(node, offset):
    """Reads from an offset to the end with kcat. Returns the offsets, kcat's exit code and its error output."""
    done = subprocess.run(["kcat", "-b", node.bootstrap, "-C", "-t", TOPIC, "-p", "0", "-o", str(offset), "-e", "-q", "-f", "%o\n",
                           "-X", "check.crcs=true", "-X", "fetch.message.max.bytes=20000"], capture_output=True, text=True, timeout=TIMEOUT)
    return [int(line) for line in done.stdout.split()], done.returncode, done.stderr


def test_readers(world):
    """The Java client, librdkafka and kcat get CORRUPT_MESSAGE for a damaged batch, and all other records."""
    with world.new_node(moldau_scrub_bytes_per_second="0") as node:
        node.start()
        write(world, node)
        node.stop()
        file = middle_segment(node)
        position, size, first, last = batches(file)[7]
        flip_bit(file, position + 61 + 20)
        before = file.read_bytes()
        node.start()
        lost = list(range(first, last + 1))
        sound = [n for n in range(RECORDS) if n not in lost]

        seen = json.loads(world.tools.run("SkippingReader", node.bootstrap, TOPIC).ok())
        equal(seen["offsets"], sound, "offsets that the Java client read")
        equal(sorted(map(int, seen["errors"])), lost, "offsets at which the Java client failed")
        check(all("corrupt message" in text for text in seen["errors"].values()), f"errors of the Java client: {seen['errors']}")

        consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "none", "enable.auto.commit": False, "check.crcs": True,
                             "fetch.message.max.bytes": 20000, "log_level": 0})
        consumer.assign([TopicPartition(TOPIC, 0, 0)])
        got, refused, deadline = [], [], time.monotonic() + TIMEOUT
        while len(got) < len(sound) and time.monotonic() < deadline:
            message = consumer.poll(1)
            if message is None:
                continue
            if message.error():
                equal(message.error().code(), KafkaError.INVALID_MSG, "the error that librdkafka hands on")
                if not refused:
                    consumer.seek(TopicPartition(TOPIC, 0, last + 1))
                refused.append(message.offset())
            else:
                got.append(message.offset())
        consumer.close()
        equal(got, sound, "offsets that librdkafka read")
        check(refused and set(refused) == {first}, f"librdkafka was refused {refused}")

        offsets, code, said = kcat(node, 0)
        equal(offsets, list(range(first)), "offsets that kcat read up to the damage")
        check(code != 0 and "essage" in said, f"kcat ended with {code}: {said}")
        equal(kcat(node, last + 1)[:2], (list(range(last + 1, RECORDS)), 0), "offsets that kcat read after the damage")

        said = node.said(1000)
        line = f"{TOPIC}-0: offsets {first} to {last} are quarantined: {size} bytes at position {position} of {file}"
        equal(said.count(line), 1, f"lines that say {line}\n{said}\n")
        equal(node.metric("moldau_quarantined_partitions"), 1.0, "the metric of damaged partitions")
        equal(node.metric("moldau_quarantined_bytes"), float(size), "the metric of damaged bytes")
        equal(file.read_bytes(), before, "the damaged file")
        node.stop()
        equal(file.read_bytes(), before, "the damaged file after the stop")


def test_delayed(world):
    """A damaged record that waits for its time holds up no other."""
    with world.new_node(moldau_scrub_bytes_per_second="0") as node:
        node.start()
        world.node = node
        world.create(schedules.TARGET)
        world.create(TOPIC, segment_bytes=1048576, moldau_schedule_target=schedules.TARGET, moldau_schedule_delay_ms=schedules.DAY_MS)
        producer = Producer({"bootstrap.servers": node.bootstrap, "batch.num.messages": 5, "linger.ms": 5})
        for n in range(RECORDS):
            producer.produce(TOPIC, b"%d " % n + b"x" * 3000)
        producer.flush(TIMEOUT)
        node.stop()
        file = middle_segment(node)
        position, _, first, last = batches(file)[7]
        flip_bit(file, position + 61 + 20)
        node.start()
        schedules.end_delay(node, TOPIC)
        sound = [n for n in range(RECORDS) if not first <= n <= last]
        schedules.await_metrics(node, TOPIC, delivered_records_total=len(sound), undeliverable_records=RECORDS - len(sound))
        equal([int(record.value.split()[0]) for record in schedules.read(node)], sound, "the records that came")


def test_scrubber(world):
    """Finds damage in a log and in an index that no client reads, and repairs the index."""
    with world.new_node(moldau_scrub_bytes_per_second="100000000") as node:
        node.start()
        write(world, node)
        node.stop()
        file = middle_segment(node)
        position, size, first, last = batches(file)[0]
        flip_bit(file, position + 61 + 20)
        index = sorted((node.data / f"{TOPIC}-0").glob("*.index"))[0]
        right = index.read_bytes()
        flip_bit(index, 6)
        node.start()
        eventually(lambda: f"offsets {first} to {last} are quarantined" in node.said(1000), "the damage is named")
        eventually(lambda: index.read_bytes() == right, "the index is as it was")
        eventually(lambda: f"{index} is wrong" in node.said(1000), "the wrong index is named")
        equal(node.metric("moldau_quarantined_offsets"), float(last - first + 1), "the metric of damaged offsets")
        eventually(lambda: node.metric("moldau_scrub_verified_bytes_total") > 1000000, "the verified bytes are counted")
        node.stop()


def test_rots(world):
    """The next pass finds damage that occurs while the node runs."""
    with world.new_node(moldau_scrub_bytes_per_second="100000000", moldau_scrub_interval_ms="1000") as node:
        node.start()
        write(world, node)
        file = middle_segment(node)
        eventually(lambda: node.metric("moldau_scrub_verified_segments_total") > 10, "passes were made")
        equal(node.metric("moldau_quarantined_partitions"), 0.0, "damage before there is any")
        position, _, first, last = batches(file)[3]
        flip_bit(file, position + 61 + 20)
        eventually(lambda: f"offsets {first} to {last} are quarantined" in node.said(1000), "the damage is named")
        flip_bit(file, position + 61 + 20)
        eventually(lambda: node.metric("moldau_quarantined_partitions") == 0.0, "a repaired batch is served again")
        equal(kcat(node, 0)[:2], (list(range(RECORDS)), 0), "offsets that kcat reads")
        node.stop()


def test_groups(world):
    """Damage in __consumer_offsets stops only the groups of that partition."""

    def member(group, **more):
        return Consumer({"bootstrap.servers": node.bootstrap, "group.id": group, "enable.auto.commit": False, "log_level": 0, **more})

    with world.new_node(moldau_scrub_bytes_per_second="0", offsets_topic_num_partitions="2") as node:
        node.start()
        write(world, node)
        for n in range(8):
            consumer = member(f"group-{n}")
            commit(consumer, [TopicPartition(TOPIC, 0, 10 + n)])
            consumer.close()
        node.stop()
        file = node.data / "__consumer_offsets-1" / f"{0:020}.log"
        position, _, first, last = batches(file)[0]
        flip_bit(file, position + 61 + 5)
        node.start()
        eventually(lambda: f"cannot load __consumer_offsets-1: offsets {first} to {last} are damaged" in node.said(1000),
                   "which groups cannot be loaded is named")
        for n in range(4):
            with contextlib.closing(member(f"group-{n}")) as consumer:
                if java_hash(f"group-{n}") % 2 == 0:
                    equal(consumer.committed([TopicPartition(TOPIC, 0)], timeout=TIMEOUT)[0].offset, 10 + n, f"the offset of group-{n}")
                else:
                    pytest.raises(KafkaException, consumer.committed, [TopicPartition(TOPIC, 0)], timeout=2)
        node.stop()


def test_commands(world):
    """Log salvage copies the valid batches, log repair-index rebuilds a wrong index, and both refuse a directory in use."""
    with world.new_node(moldau_scrub_bytes_per_second="0") as node:
        def moldau(*words):
            return subprocess.run([str(moldau_binary()), "log", *map(str, words), "--json"], capture_output=True, text=True, timeout=TIMEOUT)

        node.start()
        write(world, node)
        partition, saved = node.data / f"{TOPIC}-0", node.folder / "saved" / f"{TOPIC}-0"
        refused = moldau("salvage", partition, "--to", saved)
        check(refused.returncode == 1 and "in use" in refused.stderr, f"salvage of a directory in use: {refused}")
        node.stop()
        file = middle_segment(node)
        position, _, first, last = batches(file)[9]
        flip_bit(file, position + 8, 0x10)  # the length
        done = moldau("salvage", partition, "--to", saved)
        equal(done.returncode, 4, f"salvage: {done}")
        left_out = json.loads(done.stdout)["left_out"]
        equal([(d["first_offset"], d["last_offset"], d["position"]) for d in left_out], [(first, last, position)], "skipped batches")

        shutil.rmtree(partition)
        shutil.copytree(saved, partition)
        index = sorted(partition.glob("*.timeindex"))[0]
        flip_bit(index, 5)
        repaired = moldau("repair-index", partition)
        equal((repaired.returncode, len(json.loads(repaired.stdout)["repaired"])), (4, 1), f"repair-index: {repaired}")
        equal(moldau("repair-index", partition).returncode, 0, "repair-index again")
        node.start()
        equal(kcat(node, 0)[:2], ([n for n in range(RECORDS) if not first <= n <= last], 0), "offsets that kcat reads in the salvaged partition")
        node.stop()
        equal(faults_in_files(world.tools, node.data), [], "faults that kafka-dump-log found in the files")


def test_only_replica_that_cannot_be_opened(world):
    """The log and the doctor name an only replica whose log cannot be opened, and following the advice brings it back."""
    node = world.start_node()
    write(world, node)
    node.stop()
    damaged = node.data / f"{TOPIC}-0" / "partition.metadata"
    flip_bit(damaged, 0)
    node.start()

    def diagnosis():
        return subprocess.run([moldau_binary(), "doctor", "-b", node.bootstrap], capture_output=True, text=True, timeout=TIMEOUT).stdout

    found = diagnosis()
    check("has 1 offline replica" in found and f"{TOPIC}-0" in found, f"the doctor said {found}")
    check("remove that file and restart" in node.said(), f"the node said {node.said()}")
    node.stop()
    damaged.unlink()
    node.start()
    check("offline replica" not in diagnosis(), "the doctor still names an offline replica")
    equal(kcat(node, 0)[0], list(range(RECORDS)), "the offsets")
