"""Kills consumers before or after their commit. The order of processing and commit decides whether records are lost or repeated."""

from tests.harness.checks import equal, eventually
from tests.harness.clients import Record
from tests.harness.members import Member

RECORDS = 100
STOPS = (7, 30, 31, 64)  # offsets


def read_through_kills(world, commit):
    """Kills a member at each of STOPS, between processing and commit; a last one reads to the end. Returns all offsets read."""
    world.create("orders")
    world.client("librdkafka").produce(world.bootstrap, "orders", [Record(None, str(i).encode()) for i in range(RECORDS)])
    read = []
    for stop in (*STOPS, None):
        with Member(world, "orders", "billing", commit=commit, stop_at=stop, group_instance_id="only") as member:
            eventually(lambda: member.said("stopped") or (0, RECORDS - 1) in member.records(), f"the member gets to offset {stop}")
        read += [offset for _, offset in member.records()]
    return read


def test_commit_after(world):
    """A kill between processing and commit repeats a record but loses none."""
    equal(read_through_kills(world, "after"), sorted([*range(RECORDS), *STOPS]), "the offsets read")


def test_commit_before(world):
    """A kill between commit and processing loses a record but repeats none."""
    equal(read_through_kills(world, "before"), [n for n in range(RECORDS) if n not in STOPS], "the offsets read")


def test_never_committed(world):
    """Without a commit, the group starts from the beginning each time."""
    world.create("commit-never", 1)
    world.client("librdkafka").produce(world.bootstrap, "commit-never", [Record(None, b"x")] * 5)
    for _ in range(2):
        with Member(world, "commit-never", "commit-never", group_instance_id="only") as member:
            eventually(lambda: len(member.records()) >= 5, "five are read")
            equal([o for _, o in member.records()], [0, 1, 2, 3, 4], "the offsets")
