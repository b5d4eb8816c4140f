"""What only a newer release can read is refused by name, stays as it is, and is not called corrupt (docs/stability.md)."""
import json
import shutil
import struct

import pytest

from tests.default.stability.sample import Sample
from tests.harness import log_files, raw, requests, tiering
from tests.harness.checks import check, equal, eventually
from tests.harness.command import run
from tests.harness.node import NodeFailed

NEWER = "was written by a newer release"
KAFKA_STORAGE_ERROR = 56
HEADER = b"moldau any 2 2\n"
NEWER_SIDECAR = HEADER + b"crc32c=%08x\n" % raw.crc32c(HEADER)


def files_in(directory):
    return {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def check_unchanged(directory, before):
    equal(sorted({name for name, _ in before.items() ^ files_in(directory).items()}), [], "changed files")


def check_start_is_refused(node, reason):
    before = files_in(node.data)
    node.launch()
    eventually(lambda: not node.running() or node.is_responsive(), "the node has exited")
    with pytest.raises(NodeFailed, match="with code 1"):
        node.stop()
    check(reason in node.output(1), node.output())
    check_unchanged(node.data, before)


def append(partition, key, value, follows_producer=False):
    """Adds a record to the log of a stopped node."""
    *_, last = log_files.batches(partition)
    producer = (*last.producer, struct.unpack_from(">i", last.data, 53)[0] + last.next - last.first) if follows_producer else (-1, -1, -1)
    batch = raw.batch([raw.record(value, key)], base_offset=last.next, producer=producer)
    with max(partition.glob("*.log")).open("ab") as segment:
        segment.write(batch[:12] + last.data[12:16] + batch[16:])


def test_feature_level(world):
    """In the own log of a broker, and of a voter among others. The unit tests of MetadataState have those that join."""
    cluster = world.new_cluster(controller="moldau", standby=True, peers=0)
    cluster.start()
    refusal = run(f"-b {cluster.bootstrap} cluster features --set moldau.version=1", code=1).stderr
    check("moldau.version" in refusal, refusal)
    for node in cluster.broker(1), cluster.controller:
        node.stop()
        append(node.data / "__cluster_metadata-0", None, b"\x01\x0c\x00\x0fmoldau.version\x00\x01\x00")  # a FeatureLevelRecord
        check_start_is_refused(node, "moldau.version is finalized at 1")


@pytest.mark.parametrize("name", [".moldau_seal", ".moldau_state", ".moldau_run", ".moldau_voter", "moldau.journal", "__cluster_metadata-0/.moldau_state",
                                  "tiered-0/moldau.manifest", "tiered-0/moldau.end"])
def test_sidecar(world, name):
    node = Sample(world, "1.0").node
    path = node.data / name
    path.write_bytes({".moldau_run": b"ok".ljust(255) + b"\n" + NEWER_SIDECAR, "moldau.journal": NEWER_SIDECAR.ljust(1 << 20, b"\0")}.get(name, NEWER_SIDECAR))
    check_start_is_refused(node, f"{name} {NEWER}")


@pytest.mark.parametrize("name", [".moldau_seal", "transactional-0/moldau.manifest"])
def test_sidecar_stops_the_repair_commands(world, name):
    data = Sample(world, "1.0").node.data
    run(f"log replay {data}")
    (data / name).write_bytes(NEWER_SIDECAR)
    for command in f"repair-index {data}/transactional-0", f"salvage {data}/transactional-0 --to {world.directory}/saved":
        check(NEWER in run(f"log {command}", code=1).stderr, command)


def test_restore_point(world):
    sample = Sample(world, "1.0")
    newest = max(sample.store.rglob("*.complete"))
    newer = b"\2" + newest.read_bytes()[1:]
    newest.rename(newest.with_name(f"{newest.name.rpartition('-')[0]}-{raw.crc32c(newer):08x}.complete")).write_bytes(newer)
    before = files_in(sample.store)
    sample.node.start()
    for command in "backup now", "backup list", "tiers verify", "restore --topic plain --as copy":
        check(NEWER in run(f"-b {sample.node.bootstrap} {command}", code=1).stderr, command)
    eventually(lambda: NEWER in sample.node.http("/health"), "the health check says why there is no backup")
    equal(len(sample.records("plain")), 15, "the records that are served meanwhile")
    sample.node.stop()
    shutil.rmtree(sample.node.data)
    check(NEWER in run(f"restore -c {sample.node.properties_file}", code=1).stderr, "the error of a restore")
    check_unchanged(sample.store, before)


def test_remote_manifest(world):
    sample = Sample(world, "1.0")
    path = tiering.objects({"moldau.remote.store": sample.store}, "tiered", ".rsm-manifest")[0]
    manifest = json.loads(path.read_text())
    sample.node.start()
    verify = f"-b {sample.node.bootstrap} tiers verify --deep"
    path.write_text(json.dumps(manifest | {"version": "3"}))  # a flipped bit, as the checksum of all else shows
    run(verify, code=4)
    path.write_text(json.dumps({"version": "2"}))
    check(NEWER in run(verify, code=1).stderr, "the error of a verification")


def recovered_sample(world):
    sample = Sample(world, "1.0")
    sample.node.start()
    sample.contents()
    eventually(lambda: not sample.has_open_files("sleeping-0"), "the partition is asleep")
    sample.node.stop()
    return sample


def test_sidecar_of_a_sleeping_partition(world):
    sample = recovered_sample(world)
    partition = sample.node.data / "sleeping-0"
    (partition / "moldau.manifest").write_bytes(NEWER_SIDECAR)
    before = files_in(partition)
    sample.node.start()
    eventually(lambda: requests.fetch_error(sample.node.port, "sleeping", 0) == KAFKA_STORAGE_ERROR or "corrupt" in sample.node.output(), "the log was opened")
    check(NEWER in sample.node.output() and "corrupt" not in sample.node.output(), sample.node.output())
    equal(len(sample.records("plain")), 15, "the records of another topic")
    check_unchanged(partition, before)


def test_offset_commit(world):
    sample = recovered_sample(world)
    append(sample.node.data / "__consumer_offsets-0", b"\0\1\0\7billing\0\5plain\0\0\0\0", b"\0\x63")
    (sample.node.data / ".kafka_cleanshutdown").unlink()
    sample.node.start()
    equal(sample.contents()["offsets"], {"plain": 2, "tiered": 5}, "the committed offsets")
    check("unsupported version 99" in sample.node.output(), sample.node.output())


def test_schedule_journal(world):
    sample = recovered_sample(world)
    (partition,) = (path for path in sample.node.data.glob("__moldau_schedule_state-*") if any(log_files.batches(path)))
    append(partition, b"\0\1", b"\0\1", follows_producer=True)
    (sample.node.data / ".kafka_cleanshutdown").unlink()
    sample.node.start()
    sample.write("scheduled", [("key", "due today")])
    eventually(lambda: "written by a newer release" in sample.node.output(), "the log says why nothing is delivered")
    equal(len(sample.records("delivered")), 2, "the number of delivered records")
