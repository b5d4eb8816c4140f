"""Corrupt records are repaired from other replicas while the brokers are running."""
import subprocess

from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.log_files import batches, difference
from tests.harness.traffic import replica_directories

SCRUBBING = {"moldau.scrub.bytes.per.second": "100000000", "moldau.scrub.interval.ms": "1000"}
VALUES = [f"{n:06} " + "x" * 2000 for n in range(1500)]  # more than two segments


def write(cluster, topic):
    subprocess.run(["kcat", "-P", "-b", cluster.bootstrap, "-t", topic, "-p", "0", "-X", "acks=all",
                    "-X", "batch.num.messages=7"], input="\n".join(VALUES), text=True, check=True, timeout=TIMEOUT)


def read(broker, topic):
    """Returns the consumed values. Fails on corrupt records."""
    result = subprocess.run(["kcat", "-C", "-b", broker.bootstrap, "-t", topic, "-p", "0", "-o", "beginning", "-e", "-q",
                             "-X", "check.crcs=true"], capture_output=True, text=True, timeout=TIMEOUT)
    equal(result.returncode, 0, f"kcat exit code; its output: {result.stderr}")
    return result.stdout.split()[::2]


def corrupt(directory, segment, position):
    """Flips a bit in a record of a segment."""
    file = sorted(directory.glob("*.log"))[segment]
    with open(file, "r+b") as f:
        f.seek(position)
        byte = f.read(1)[0]
        f.seek(position)
        f.write(bytes([byte ^ 4]))


def test_corrupt_replicas(world):
    """A leader and a follower repair corrupt records in closed and active segments from each other."""
    cluster = world.new_cluster(controller=world.target, peers=0, brokers_under_test=3)
    for broker in cluster.brokers_under_test:
        broker.properties.update(SCRUBBING)
    cluster.start()
    cluster.create_topic("kept", [[1, 2, 3]], {"min.insync.replicas": "2", "segment.bytes": "1048576"})
    write(cluster, "kept")
    leader, follower, other = replica_directories(cluster, "kept", 0)
    settle(lambda: difference([leader, follower, other], len(VALUES)))
    written = [batch.data for batch in batches(other)]
    check(len(sorted(leader.glob("*.log"))) >= 3, "the topic has too few segments")
    for directory, locations in ((leader, ((0, 100_000), (-1, 30_000))), (follower, ((0, 300_000), (1, 5000), (-1, 70_000)))):
        for segment, position in locations:
            corrupt(directory, segment, position)
    eventually(lambda: [b.metric("moldau_repaired_ranges_total") for b in cluster.brokers_under_test] == [2, 3, 0], "the repairs are counted")
    settle(lambda: difference([leader, follower, other], len(VALUES)))
    equal([batch.data for batch in batches(leader)], written, "the leader's batches")
    settle(lambda: [b for b in cluster.brokers_under_test if b.metric("moldau_quarantined_partitions")])
    check("kept-0: repaired offsets" in cluster.broker(1).output(1000), "the leader did not log the repair")
    equal(read(cluster.broker(1), "kept"), [value.split()[0] for value in VALUES], "consumed records")
