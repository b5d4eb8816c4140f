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
