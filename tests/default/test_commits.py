"""Kills consumers before or after they commit. The order of processing and commit determines whether records are
lost or redelivered.
"""

from tests.harness.checks import equal, eventually
from tests.harness.clients import Record
from tests.harness.members import Member

RECORDS = 100
CRASH_OFFSETS = (7, 30, 31, 64)


def consume_with_crashes(world, commit):
    """Kills a group member at each of CRASH_OFFSETS, between processing and commit; a final member reads to the end.
    Returns all consumed offsets.
    """
    world.create("orders")
    world.client("librdkafka").produce(world.bootstrap, "orders", [Record(None, str(i).encode()) for i in range(RECORDS)])
    consumed = []
    for stop in (*CRASH_OFFSETS, None):
        with Member(world, "orders", "billing", commit=commit, stop_at=stop, group_instance_id="only") as member:
            eventually(lambda: member.events_of("stopped") or (0, RECORDS - 1) in member.records(), f"the member reaches offset {stop}")
        consumed += [offset for _, offset in member.records()]
    return consumed


def test_commit_after_processing_is_at_least_once(world):
    """At least once: a crash between processing and commit redelivers a record but loses none."""
    equal(consume_with_crashes(world, "after"), sorted([*range(RECORDS), *CRASH_OFFSETS]), "consumed offsets")


def test_commit_before_processing_is_at_most_once(world):
    """At most once: a crash between commit and processing loses a record but redelivers none."""
    equal(consume_with_crashes(world, "before"), [n for n in range(RECORDS) if n not in CRASH_OFFSETS], "consumed offsets")


def test_group_without_commits_restarts_from_beginning(world):
    """Without a commit, the group starts from the beginning each time."""
    world.create("commit-never", 1)
    world.client("librdkafka").produce(world.bootstrap, "commit-never", [Record(None, b"x")] * 5)
    for _ in range(2):
        with Member(world, "commit-never", "commit-never", group_instance_id="only") as member:
            eventually(lambda: len(member.records()) >= 5, "five records are consumed")
            equal([o for _, o in member.records()], [0, 1, 2, 3, 4], "the offsets")
