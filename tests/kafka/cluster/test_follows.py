"""The guest copies its leaders' logs, and equals them after they die, truncate or delete."""

from tests.harness.checks import check, equal, eventually
from tests.harness.clients import EVERY_CODEC
from tests.harness.log_files import batches
from tests.harness.traffic import check_replicas, folders, produce


def end_of(folder):
    return max((b.next for b in batches(folder)), default=0)


def test_copies(cluster):
    """Replicas of topics in every codec are equal byte for byte."""
    (first, second), guest = (p.number for p in cluster.peers), cluster.guest.number
    cluster.create_topic("copied", [[first, second, guest], [second, guest, first]], {"segment.bytes": "1048576"})
    for codec in EVERY_CODEC:
        produce(cluster.bootstrap, "copied", 2000, 2, codec=codec)
    check_replicas(cluster, "copied")
    equal(end_of(folders(cluster, "copied", 0)[-1]), 1000 * len(EVERY_CODEC), "the end of the log")


def test_truncates(world, cluster):
    """A replica truncates the records that its new leader lacks."""
    first, second = cluster.peers
    cluster.create_topic("truncated", [[first.number, second.number, cluster.guest.number]])
    old, new, guests = (b.data / "truncated-0" for b in (first, second, cluster.guest))
    produce(cluster.bootstrap, "truncated", 100)
    for _ in range(world.options.scale):
        cluster.lead("truncated", first)
        check_replicas(cluster, "truncated")
        common = end_of(old)
        # The second peer is next to lead. It sleeps while the guest copies fifty records. Only the first of them still
        # reaches the sleeper, in the answer to a fetch that it had sent before.
        second.freeze()
        produce(first.bootstrap, "truncated", 1, acks="1")
        produce(first.bootstrap, "truncated", 49, acks="1")
        eventually(lambda: end_of(guests) == end_of(old) == common + 50, "the guest has the records")
        first.kill()
        second.thaw()
        eventually(lambda: cluster.look(second).topics["truncated"][0].leader == second.number, "the second peer leads")
        check(end_of(new) <= common + 1, "the new leader has the records too, so there is nothing to truncate")
        produce(second.bootstrap, "truncated", 10)
        check_replicas(cluster, "truncated")
        equal(end_of(guests), end_of(new), "the end of the guest's log")
        if cluster.guest.target == "moldau":
            check('moldau_truncated_records_total{topic="truncated"}' in cluster.guest.http("/metrics"), "the loss is not counted")
        cluster.start()
        check_replicas(cluster, "truncated")


def test_falls_behind(cluster):
    """A replica begins anew if its leader has deleted what it lacks."""
    first, second = (p.number for p in cluster.peers)
    cluster.create_topic("shortened", [[first, second, cluster.guest.number]])
    produce(cluster.bootstrap, "shortened", 100)
    check_replicas(cluster, "shortened")
    cluster.guest.stop()
    for _ in range(4):  # batches from 100, 150, 200 and 250
        produce(cluster.bootstrap, "shortened", 50)
    until = cluster.plan([{"topic": "shortened", "partition": 0, "offset": 260}], version=1)
    cluster.tool("kafka-delete-records", "--offset-json-file", until).ok()
    cluster.guest.start()
    produce(cluster.bootstrap, "shortened", 10)
    check_replicas(cluster, "shortened")
    equal(min(b.first for b in batches(cluster.guest.data / "shortened-0")), 250, "the start of the guest's log")
