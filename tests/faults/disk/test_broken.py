"""A disk on which all writes fail."""
import shutil

from tests.faults.disk.node_on_volumes import NodeOnVolumes
from tests.harness.checks import check, equal, eventually

TOPIC, PARTITIONS = "spread", 6


def break_down(node, number):
    check(node.volumes[number].break_down(), "the file system could not be made to fail")


def test_one_of_two(world):
    """If one of two disks fails, its directory goes offline and the other is served; after a repair, both are."""
    with NodeOnVolumes(world, "one-of-two", volumes=2, size_mb=64) as node:
        metadata, data = (v.path / "data" for v in node.volumes)
        check((metadata / "__cluster_metadata-0").is_dir(), "the metadata does not lie in the first directory")
        # Flush each record, because the page cache is lost with the file system.
        node.create(TOPIC, PARTITIONS, flush_messages=1)
        for partition in range(PARTITIONS):
            equal(node.produce_once(TOPIC, partition, b"before"), (0, None), f"a record for partition {partition}")
        lost = [p for p in range(PARTITIONS) if (data / f"{TOPIC}-{p}").is_dir()]
        check(0 < len(lost) < PARTITIONS, f"the partitions in the second directory are {lost}")

        break_down(node, 1)
        error = node.produce_once(TOPIC, lost[0], b"after")[1]
        check(error in ("KAFKA_STORAGE_ERROR", "NOT_LEADER_FOR_PARTITION"), f"the first record for the broken disk got {error}")
        for partition in range(PARTITIONS):
            if partition in lost:
                check(node.is_refused(TOPIC, partition), f"partition {partition} on the broken disk took a record")
            else:
                equal(node.produce_once(TOPIC, partition, b"after"), (1, None), f"partition {partition} on the sound disk")
                equal(node.read_values(TOPIC, partition), [b"before", b"after"], f"partition {partition}")
        check(node.node.running(), "the node ended though one directory is sound")
        eventually(lambda: f"log directory {data} is offline" in node.node.said(200), "the node says which directory is offline")
        node.create("later", 4)
        for partition in range(4):
            equal(node.produce_once("later", partition), (0, None), f"a new topic's partition {partition}")
        check(not list(data.glob("later-*")), "a new partition was placed in the offline directory")
        eventually(lambda: [p for p, leader in sorted(node.leaders(TOPIC).items()) if leader == -1] == lost, f"partitions {lost} have no leader")
        check("moldau_offline_log_directories 1" in node.node.http("/metrics"), "the metric says that one directory is offline")

        # A start on the broken disk serves the other partitions, and does not recreate the missing ones elsewhere.
        node.node.kill()
        node.node.start()
        leaders = node.leaders(TOPIC)
        equal({p for p, leader in leaders.items() if leader == -1}, set(lost), "partitions without a leader after a start on the broken disk")
        check(not [p for p in lost if (metadata / f"{TOPIC}-{p}").exists()], "a log was recreated although its directory is offline")
        for partition in set(range(PARTITIONS)) - set(lost):
            equal(node.read_values(TOPIC, partition), [b"before", b"after"], f"partition {partition} after the start")

        node.node.kill()
        node.volumes[1].mend()
        node.node.start()
        for partition in lost:
            values = node.read_values(TOPIC, partition)
            equal(values[:1], [b"before"], f"what was acknowledged before the failure, partition {partition}")
            equal(node.produce_once(TOPIC, partition, b"again"), (len(values), None), f"partition {partition} on the mended disk")


def test_the_only_one(world):
    """If the only disk fails, nothing more is acknowledged."""
    with NodeOnVolumes(world, "only", size_mb=64) as node:
        node.create(TOPIC, 1)
        equal(node.produce_once(TOPIC, 0, b"before"), (0, None), "a record")
        break_down(node, 0)
        check(node.is_refused(TOPIC, 0), "a record was acknowledged although the disk is broken")


def test_removed(world):
    """After someone deletes a partition's directory, the node survives or says why it stops."""
    with NodeOnVolumes(world, "removed", size_mb=64) as node:
        node.create(TOPIC, 2)
        for partition in range(2):
            equal(node.produce_once(TOPIC, partition, b"before"), (0, None), f"a record for partition {partition}")
        shutil.rmtree(node.volumes[0].path / "data" / f"{TOPIC}-0")
        for _ in range(3):
            node.produce_once(TOPIC, 0, b"x" * 600_000, timeout_ms=4000)  # enough to roll a segment in the missing directory
        check(node.node.running() or "offline" in node.node.said(200), f"the node ended without a word:\n{node.node.said()}")
