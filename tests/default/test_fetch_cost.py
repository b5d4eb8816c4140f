"""Fetch cost scales with the number of records, not the number of partitions."""
from tests.harness import raw
from tests.harness.checks import check, equal, eventually
from tests.harness.cluster import replicas_on

PARTITIONS, RECORDS = 150, 200


def test_followers_do_not_read_idle_partitions(world):
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    cluster.start()
    cluster.create_topic("crowded", replicas_on(cluster.brokers, PARTITIONS))
    leader = cluster.broker(cluster.metadata().topics["crowded"][0].leader)

    def reads():
        return leader.metric("moldau_fetch_partition_reads_total")

    eventually(lambda: reads() >= 2 * PARTITIONS // 3, "both followers fetch")
    before = reads()
    for _ in range(RECORDS):
        equal(raw.produce(leader.port, "crowded", raw.batch()).error, 0, "Produce error code")
    per_record = (reads() - before) / RECORDS
    check(2 <= per_record < PARTITIONS / 3, f"{per_record} partition reads per record")
