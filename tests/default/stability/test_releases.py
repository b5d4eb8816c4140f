"""This program keeps the promises of docs/stability.md toward each release in tests/data/releases."""
import json
import re
import shutil
import struct

import pytest

from tests.default.stability import interface
from tests.default.stability.sample import ACCEPT, PASSWORD, RELEASES, Sample
from tests.harness import log_files
from tests.harness.checks import check, equal, eventually
from tests.harness.command import run

POLICY = "docs/stability.md"
each_release = pytest.mark.parametrize("release", sorted(path.name for path in RELEASES.iterdir()))

# The versions that level 0 of moldau.version writes; a topic has them for each type of record. Never change them.
FORMATS = {
    "sidecar journal: 1 1", "sidecar manifest: 1 1", "sidecar run: 1 1", "sidecar seal: 1 1", "sidecar state: 1 1", "sidecar voter: 1 1",
    "remote manifest: 1", "restore point: 1", "__moldau_schedule_state 0: 0", "__remote_log_metadata 0: 1 0", "__remote_log_metadata 1: 1 0",
    "__consumer_offsets 1: 4", "__share_group_state 0: 0", "__share_group_state 1: 0", "__transaction_state 0: 1",
}


def differences(expected, actual, path=""):
    """Ignores keys that the output of a command has gained."""
    if isinstance(expected, dict) and isinstance(actual, dict):
        return [found for key in expected for found in differences(expected[key], actual.get(key), f"{path}/{key}")]
    if isinstance(expected, list) and isinstance(actual, list) and len(expected) == len(actual):
        return [found for n, pair in enumerate(zip(expected, actual)) for found in differences(*pair, f"{path}/{n}")]
    return [] if expected == actual else [f"{path} is {actual}, not {expected}"]


def expected_of(release):
    return json.loads((RELEASES / release / "expected.json").read_text())


def check_contents(sample, expected):
    equal(differences(expected["contents"], sample.contents()), [], "the contents")
    equal(sample.share_deliveries(ACCEPT, ACCEPT), {0: 2, 2: 2}, "the delivery counts of the released records")
    sample.write("scheduled", [("key", "due today")])
    eventually(lambda: sample.records("delivered")[-1]["value"] == "due today", "the schedule goes on")
    equal([record["value"] for record in sample.records("delivered")], ["due", "due too", "due today"], "the delivered records")


@each_release
def test_directory(world, release):
    sample, expected = Sample(world, release), expected_of(release)
    sample.node.start()
    equal(differences(expected["journaled"], sample.records("durable")), [], "the records of the journal")
    check_contents(sample, expected)
    login = f"-X security.protocol=SASL_PLAINTEXT -X sasl.username=alice -X sasl.password={PASSWORD}"
    equal([topic["topic"] for topic in json.loads(run(f"-b {sample.sasl_address} {login} --json topic list").stdout)], ["plain"], "what alice sees")
    sample.moldau("backup now")
    sample.moldau("tiers verify --deep")
    equal(re.findall(r".* [WE] .*(?:corrupt|damage|skipp|invalid).*", sample.node.log_file.read_text()), [], "complaints in the log")


@each_release
def test_store(world, release):
    sample, expected = Sample(world, release), expected_of(release)
    shutil.rmtree(sample.node.data)
    sample.restore()
    sample.node.start()
    check_contents(sample, expected)
    sample.node.stop()

    shutil.rmtree(sample.node.data)
    sample.restore(f"--at @{expected['early_point_ms']}")
    sample.node.start()
    equal([len(sample.records(topic)) for topic in ("plain", "tiered")], [15, 0], "the records of an early point")


@each_release
def test_interface(world, release):
    sample = Sample(world, release)
    sample.node.start()
    sample.contents()  # waits for the coordinators and wakes the logs
    stable, exported = (RELEASES / release / "interface.txt").read_text().splitlines(), interface.exported_metrics(sample.node)
    lost = sorted(set(stable) - interface.names(sample))
    labels = (line.split()[1:] for line in stable if re.fullmatch(r"metric \S+ \S+", line))
    lost += [f"exported metric {name} {label}" for name, label in labels if label not in exported.get(name, [label])]
    check(not lost, f"{POLICY} promises that these stay as they are in {release}:\n" + "\n".join(lost))


def first_record(batch):
    """Returns the key and the value of an uncompressed batch's first record."""
    position = log_files.BATCH_HEADER_SIZE

    def varint():
        nonlocal position
        encoded = re.match(rb"[\x80-\xff]*[\0-\x7f]", batch.data[position:])[0]
        position += len(encoded)
        number = sum((byte & 127) << 7 * n for n, byte in enumerate(encoded))
        return number >> 1 ^ -(number & 1)

    def field():
        nonlocal position
        size = max(varint(), 0)
        position += size
        return batch.data[position - size:position]

    for _ in "length", "attributes", "timestamp", "offset":
        varint()
    return field(), field()


def formats_of(sample):
    for path in sample.node.data.rglob("*moldau*"):
        if header := path.is_file() and re.search(rb"^moldau (\w+) (\d+ \d+)$", path.read_bytes(), re.M):
            yield f"sidecar {header[1].decode()}: {header[2].decode()}"
    yield from (f"remote manifest: {json.loads(path.read_text())['version']}" for path in sample.store.rglob("*.rsm-manifest"))
    yield from (f"restore point: {path.read_bytes()[0]}" for path in sample.store.rglob("*.complete"))
    for partition in sample.node.data.glob("__*"):
        topic = partition.name.rpartition("-")[0]
        for key, value in (first_record(batch) for batch in log_files.batches(partition) if not batch.data[22] & 0x27):  # no markers
            if topic == "__consumer_offsets" and key[:2] > b"\0\1":
                continue  # which record of a membership comes first depends on timing
            if topic == "__remote_log_metadata":
                yield f"{topic} {value[1]}: {value[0]} {value[2]}"
            elif topic != "__cluster_metadata" and value:  # metadata.version governs that one
                yield f"{topic} {struct.unpack_from('>h', key)[0]}: {struct.unpack_from('>h', value)[0]}"


def test_written_formats(world):
    """With --record, also stores the files and the interface of a new minor release."""
    sample = Sample(world)
    expected = sample.fill()
    equal(sorted(set(formats_of(sample))), sorted(FORMATS), f"the written versions. A new one must wait for a level of moldau.version ({POLICY})")
    directory = RELEASES / re.search(r"\d+\.\d+", run("--version").stdout)[0]
    if world.options.record and not directory.exists():
        sample.save(directory, expected)
        stored = Sample(world, directory.name)
        stored.node.start()
        stored.contents()
        (directory / "interface.txt").write_text("".join(f"{line}\n" for line in sorted(interface.names(stored))))
