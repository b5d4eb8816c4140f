"""Members and lag in `moldau group list`."""
from confluent_kafka import Consumer

from tests.harness.checks import check, equal, eventually
from tests.harness.command import as_json, moldau


def test_list_shows_members_and_lag(world):
    world.create("orders", 2)
    for partition, count in enumerate((1200, 7)):
        moldau(world, f"produce orders -p {partition}", "x\n" * count)
    moldau(world, "group seek behind --topic orders --to-offset 5")
    moldau(world, "group seek current --topic orders --to-latest")
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "fresh", "enable.auto.commit": False})
    consumer.subscribe(["orders"])
    eventually(lambda: consumer.poll(0.1) is None and consumer.assignment(), "the member has joined")
    equal([(group["group"], group["members"], group["lag"]) for group in as_json(world, "group list")],
          [("behind", 0, 1197), ("current", 0, 0), ("fresh", 1, None)], "members and lag")
    equal([line.split()[-2:] for line in moldau(world, "group list").stdout.splitlines()],
          [["MEMBERS", "LAG"], ["0", "1,197"], ["0", "0"], ["1", "-"]], "the last columns")
    check("LAG" not in moldau(world, "group list --brief").stdout, "--brief shows the lag")
    consumer.close()


def test_list_on_a_cluster_with_an_offline_partition(world):
    """Groups of all coordinators are listed, and only the lag that depends on the offline partition is unknown."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    cluster.start()
    cluster.create_topic("spread", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
    cluster.create_topic("lonely", [[3]])
    for partition in range(3):
        moldau(cluster, f"produce spread -p {partition}", "x\n" * 5)
    for group in "abcdef":
        moldau(cluster, f"group seek {group} --topic spread --to-earliest")
    moldau(cluster, "group seek z --topic spread lonely --to-earliest")
    equal(as_json(cluster, "topic trim spread --offset 1 -y")["unread"], dict.fromkeys("abcdefz", 3), "unread records")
    cluster.broker(3).stop()
    eventually(lambda: [group["lag"] for group in as_json(cluster, "group list")] == [12] * 6 + [None], "only z has an unknown lag")
