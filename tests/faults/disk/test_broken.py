"""A disk on which all writes fail."""
import shutil

from tests.faults.disk.node_on_volumes import NodeOnVolumes
from tests.harness.checks import check, equal, eventually

TOPIC, PARTITIONS = "spread", 6


def inject_failure(node, number):
    check(node.volumes[number].inject_failure(), "cannot inject the file system failure")


def test_one_of_two_disks_fails(world):
    """If one of two disks fails, its log directory goes offline and the other directory stays online (KIP-112).
    After the disk is repaired, both directories are online.
    """
    with NodeOnVolumes(world, "one-of-two", volumes=2, size_mb=64) as node:
        metadata, data = (v.path / "data" for v in node.volumes)
        check((metadata / "__cluster_metadata-0").is_dir(), "the metadata log is not in the first directory")
        # Flush each record, because the page cache is lost with the file system.
        node.create(TOPIC, PARTITIONS, flush_messages=1)
        for partition in range(PARTITIONS):
            equal(node.produce_once(TOPIC, partition, b"before"), (0, None), f"a record for partition {partition}")
        lost = [p for p in range(PARTITIONS) if (data / f"{TOPIC}-{p}").is_dir()]
        check(0 < len(lost) < PARTITIONS, f"the partitions in the second directory are {lost}")

        inject_failure(node, 1)
        error = node.produce_once(TOPIC, lost[0], b"after")[1]
        check(error in ("KAFKA_STORAGE_ERROR", "NOT_LEADER_FOR_PARTITION"), f"the first record for the failed disk got {error}")
        for partition in range(PARTITIONS):
            if partition in lost:
                check(node.is_rejected(TOPIC, partition), f"partition {partition} on the failed disk accepted a record")
            else:
                equal(node.produce_once(TOPIC, partition, b"after"), (1, None), f"partition {partition} on the healthy disk")
                equal(node.read_values(TOPIC, partition), [b"before", b"after"], f"partition {partition}")
        check(node.node.running(), "the node exited although one directory is healthy")
        eventually(lambda: f"log directory {data} is offline" in node.node.output(200), "the node logs the offline directory")
        node.create("later", 4)
        for partition in range(4):
            equal(node.produce_once("later", partition), (0, None), f"a new topic's partition {partition}")
        check(not list(data.glob("later-*")), "a new partition was placed in the offline directory")
        eventually(lambda: [p for p, leader in sorted(node.leaders(TOPIC).items()) if leader == -1] == lost, f"partitions {lost} have no leader")
        check("moldau_offline_log_directories 1" in node.node.http("/metrics"), "the metric does not show one offline directory")

        # After a restart with the failed disk, the node serves the other partitions and does not recreate the missing
        # ones elsewhere.
        node.node.kill()
        node.node.start()
        leaders = node.leaders(TOPIC)
        equal({p for p, leader in leaders.items() if leader == -1}, set(lost), "leaderless partitions after a restart with the failed disk")
        check(not [p for p in lost if (metadata / f"{TOPIC}-{p}").exists()], "a log was recreated although its directory is offline")
        for partition in set(range(PARTITIONS)) - set(lost):
            equal(node.read_values(TOPIC, partition), [b"before", b"after"], f"partition {partition} after the restart")

        node.node.kill()
        node.volumes[1].repair()
        node.node.start()
        for partition in lost:
            values = node.read_values(TOPIC, partition)
            equal(values[:1], [b"before"], f"records acknowledged before the failure, partition {partition}")
            equal(node.produce_once(TOPIC, partition, b"again"), (len(values), None), f"partition {partition} on the repaired disk")


def test_only_disk_fails(world):
    """If the only disk fails, nothing more is acknowledged."""
    with NodeOnVolumes(world, "only", size_mb=64) as node:
        node.create(TOPIC, 1)
        equal(node.produce_once(TOPIC, 0, b"before"), (0, None), "produce result before the failure")
        inject_failure(node, 0)
        check(node.is_rejected(TOPIC, 0), "a record was acknowledged although the disk has failed")


def test_partition_directory_deleted_externally(world):
    """If a partition's directory is deleted externally, the node either survives or logs why it stops."""
    with NodeOnVolumes(world, "removed", size_mb=64) as node:
        node.create(TOPIC, 2)
        for partition in range(2):
            equal(node.produce_once(TOPIC, partition, b"before"), (0, None), f"a record for partition {partition}")
        shutil.rmtree(node.volumes[0].path / "data" / f"{TOPIC}-0")
        for _ in range(3):
            node.produce_once(TOPIC, 0, b"x" * 600_000, timeout_ms=4000)  # enough to roll a segment in the missing directory
        check(node.node.running() or "offline" in node.node.output(200), f"the node exited without logging a reason:\n{node.node.output()}")
