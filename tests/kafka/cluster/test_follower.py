"""The broker under test as a follower: its logs match the leaders' after leader crashes, truncation and deletion."""

from tests.harness.checks import check, equal, eventually
from tests.harness.clients import ALL_CODECS
from tests.harness.log_files import batches
from tests.harness.traffic import check_replicas, replica_directories, produce


def log_end_offset(directory):
    return max((b.next for b in batches(directory)), default=0)


def test_replicates(cluster):
    """Replicas are byte-identical for every compression codec."""
    (first, second), broker_under_test = (p.number for p in cluster.peers), cluster.broker_under_test.number
    cluster.create_topic("copied", [[first, second, broker_under_test], [second, broker_under_test, first]], {"segment.bytes": "1048576"})
    for codec in ALL_CODECS:
        produce(cluster.bootstrap, "copied", 2000, 2, codec=codec)
    check_replicas(cluster, "copied")
    equal(log_end_offset(replica_directories(cluster, "copied", 0)[-1]), 1000 * len(ALL_CODECS), "the log end offset")


def test_truncates(world, cluster):
    """A replica truncates the records that its new leader lacks."""
    first, second = cluster.peers
    cluster.create_topic("truncated", [[first.number, second.number, cluster.broker_under_test.number]])
    old, new, follower = (b.data / "truncated-0" for b in (first, second, cluster.broker_under_test))
    produce(cluster.bootstrap, "truncated", 100)
    for _ in range(world.options.scale):
        cluster.move_leadership_to("truncated", first)
        check_replicas(cluster, "truncated")
        common = log_end_offset(old)
        # The second peer is the next leader. It is frozen while the broker under test replicates 50 records. Only the
        # first record can still reach it, in the response to a fetch that was already in flight.
        second.freeze()
        produce(first.bootstrap, "truncated", 1, acks="1")
        produce(first.bootstrap, "truncated", 49, acks="1")
        eventually(lambda: log_end_offset(follower) == log_end_offset(old) == common + 50, "the broker under test has replicated the records")
        first.kill()
        second.thaw()
        eventually(lambda: cluster.metadata(second).topics["truncated"][0].leader == second.number, "the second peer leads")
        check(log_end_offset(new) <= common + 1, "the new leader has the records too, so there is nothing to truncate")
        produce(second.bootstrap, "truncated", 10)
        check_replicas(cluster, "truncated")
        equal(log_end_offset(follower), log_end_offset(new), "the log end offset of the broker under test")
        if cluster.broker_under_test.target == "moldau":
            check('moldau_truncated_records_total{topic="truncated"}' in cluster.broker_under_test.http("/metrics"), "the truncation is not counted in the metrics")
        cluster.start()
        check_replicas(cluster, "truncated")


def test_falls_behind(cluster):
    """A replica truncates fully if its log end offset is below the leader's log start offset."""
    first, second = (p.number for p in cluster.peers)
    cluster.create_topic("shortened", [[first, second, cluster.broker_under_test.number]])
    produce(cluster.bootstrap, "shortened", 100)
    check_replicas(cluster, "shortened")
    cluster.broker_under_test.stop()
    for _ in range(4):  # batches at offsets 100, 150, 200 and 250
        produce(cluster.bootstrap, "shortened", 50)
    plan_file = cluster.plan([{"topic": "shortened", "partition": 0, "offset": 260}], version=1)
    cluster.tool("kafka-delete-records", "--offset-json-file", plan_file).ok()
    cluster.broker_under_test.start()
    produce(cluster.bootstrap, "shortened", 10)
    check_replicas(cluster, "shortened")
    equal(min(b.first for b in batches(cluster.broker_under_test.data / "shortened-0")), 250, "the first offset on the broker under test")
