"""Kills consumers before or after they commit. The order of processing and commit determines whether records are
lost or redelivered.
"""

from tests.harness.checks import equal, eventually
from tests.harness.clients import Record
from tests.harness.members import Member

RECORDS = 100
STOPS = (7, 30, 31, 64)  # offsets


def consume_with_crashes(world, commit):
    """Kills a member at each of STOPS, between processing and commit; a final member reads to the end. Returns all
    consumed offsets.
    """
    world.create("orders")
    world.client("librdkafka").produce(world.bootstrap, "orders", [Record(None, str(i).encode()) for i in range(RECORDS)])
    read = []
    for stop in (*STOPS, None):
        with Member(world, "orders", "billing", commit=commit, stop_at=stop, group_instance_id="only") as member:
            eventually(lambda: member.events_of("stopped") or (0, RECORDS - 1) in member.records(), f"the member reaches offset {stop}")
        read += [offset for _, offset in member.records()]
    return read


def test_commit_after(world):
    """At least once: a crash between processing and commit redelivers a record but loses none."""
    equal(consume_with_crashes(world, "after"), sorted([*range(RECORDS), *STOPS]), "consumed offsets")


def test_commit_before(world):
    """At most once: a crash between commit and processing loses a record but redelivers none."""
    equal(consume_with_crashes(world, "before"), [n for n in range(RECORDS) if n not in STOPS], "consumed offsets")


def test_never_committed(world):
    """Without a commit, the group starts from the beginning each time."""
    world.create("commit-never", 1)
    world.client("librdkafka").produce(world.bootstrap, "commit-never", [Record(None, b"x")] * 5)
    for _ in range(2):
        with Member(world, "commit-never", "commit-never", group_instance_id="only") as member:
            eventually(lambda: len(member.records()) >= 5, "five records are consumed")
            equal([o for _, o in member.records()], [0, 1, 2, 3, 4], "the offsets")
