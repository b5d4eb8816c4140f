"""Checks the history that clients observed during fault injection against the topic's final contents.

`events` are the clients' reports (tests/programs/clients/README.md). `log` maps each partition to its records,
[(offset, (producer, number))], as a read_committed consumer sees them. Each check yields Violations.
"""
import collections
import enum
import itertools
import sys
import typing

Event = collections.namedtuple("Event", "time client kind details")


class Anomaly(enum.StrEnum):
    """The first seven are those of Jepsen's analyses of Redpanda and Bufstream."""
    LOST_WRITE = "lost write"  # acknowledged, but missing before the end of the log
    UNSEEN_WRITE = "unseen write"  # acknowledged, but the log or a consumer ends before it
    DUPLICATE = "duplicate"
    ABORTED_READ = "aborted read"
    INCONSISTENT_OFFSET = "inconsistent offset"
    SKIP = "skip"
    TORN_TRANSACTION = "torn transaction"
    REORDERING = "reordering"
    LOST_COMMIT = "lost commit"
    WRONG_STATE = "wrong state"
    EARLY_DELIVERY = "early delivery"
    LATE_DELIVERY = "late delivery"
    INVENTED_RECORD = "invented record"
    CLIENT_FAILURE = "client failure"


class Violation(typing.NamedTuple):
    anomaly: str
    text: str

    def __str__(self):
        return f"{self.anomaly}: {self.text}"


def event(line):
    """Parses one line of client output, converting numbers to int."""
    time, client, kind, *details = line.split(" ")
    return Event(int(time), sys.intern(client), sys.intern(kind), tuple(int(d) if d.removeprefix("-").isdigit() else sys.intern(d) for d in details))


def of_kind(events, kind):
    return [e for e in events if e.kind == kind]


def longest_ack_gap(events, partitions, since, until):
    """Returns the longest gap between acknowledgements on any partition, from `since` to `until`."""
    times = {partition: [since] for partition in range(partitions)}
    for e in sorted(of_kind(events, "acknowledged")):
        if since < e.time < until:
            times[e.details[0]].append(e.time)
    return max(b - a for each in times.values() for a, b in itertools.pairwise([*each, until]))


def client_violations(events, kinds=("failed", "replaced")):
    """No client may fail, or have to replace its producer."""
    for e in events:
        if e.kind in kinds:
            yield Violation(Anomaly.CLIENT_FAILURE, f"{e.client} failed: {' '.join(map(str, e.details))}")


def writer_violations(events, log, writer_of=lambda partition, offset: None):
    """Every acknowledged record must be at its offset, no aborted record may be visible, and each producer's records
    must appear once and in order. `writer_of(partition, offset)` returns the producer id and epoch in the log.
    Two copies of a record with a different producer id or epoch are not a violation: the client resent the
    record, and idempotence only deduplicates within one epoch.
    """
    offsets, violations = record_offsets(log, writer_of)
    yield from violations
    for e in of_kind(events, "acknowledged"):
        partition, number, offset = e.details[:3]
        found = offsets.get((partition, e.client, number))
        if not found or (offset >= 0 and offset not in found):
            is_past_end = not log[partition] or offset > log[partition][-1][0]
            yield Violation(Anomaly.INCONSISTENT_OFFSET if found else Anomaly.UNSEEN_WRITE if is_past_end else Anomaly.LOST_WRITE,
                            f"partition {partition}: record {number} of {e.client} was acknowledged at {offset}; found at {found or 'no offset'}")
    for e in of_kind(events, "aborted"):
        partition, number = e.details
        if (partition, e.client, number) in offsets:
            yield Violation(Anomaly.ABORTED_READ, f"partition {partition}: record {number} of {e.client} was aborted and can be read")


def record_offsets(log, writer_of):
    """Returns (partition, producer, number) -> offsets, and a violation for each duplicated or reordered record."""
    offsets, violations = {}, []
    for partition, records in log.items():
        highest = {}
        for offset, (producer, number) in records:
            earlier = offsets.setdefault((partition, producer, number), [])
            subject = f"partition {partition}: record {number} of {producer}"
            if any(writer_of(partition, offset) == writer_of(partition, other) for other in earlier):
                violations.append(Violation(Anomaly.DUPLICATE, f"{subject} is at {earlier} and at {offset}"))
            elif not earlier and number < highest.get(producer, -1):
                violations.append(Violation(Anomaly.REORDERING, f"{subject} at {offset} follows its record {highest[producer]}"))
            earlier.append(offset)
            highest[producer] = max(number, highest.get(producer, -1))
    return offsets, violations


def transaction_violations(events, log):
    """The log must have all records of a transaction or none, even if its producer never learned the outcome."""
    visible = {record for records in log.values() for _, record in records}
    transactions = collections.defaultdict(list)
    for e in of_kind(events, "added"):
        transactions[e.client, e.details[2]].append(e.details[1])
    for (client, _), numbers in transactions.items():
        missing = [number for number in numbers if (client, number) not in visible]
        if missing and missing != numbers:
            yield Violation(Anomaly.TORN_TRANSACTION, f"{client} sent the records {numbers} together, but {missing} are missing")


def content_violations(events, kind, log):
    """Each record that a consumer reports in an event of this kind must be in the log, at that offset."""
    content = {(partition, offset): record for partition, records in log.items() for offset, record in records}
    aborted = {(e.client, e.details[1]) for e in of_kind(events, "aborted")}
    for e in of_kind(events, kind):
        place, record = e.details[:2], e.details[2:]
        if content.get(place) != record:
            yield Violation(Anomaly.ABORTED_READ if record in aborted else Anomaly.INCONSISTENT_OFFSET if place in content else Anomaly.LOST_WRITE,
                            f"partition {place[0]}: {e.client} read {record} at {place[1]}, where the log has {content.get(place)}")


def coverage_violations(consumer, reads, log):
    """The events `reads` must cover the log."""
    for partition, records in log.items():
        offsets = {e.details[1] for e in reads if e.details[0] == partition}
        if missing := [offset for offset, _ in records if offset not in offsets]:
            yield Violation(Anomaly.SKIP if missing[0] < max(offsets, default=-1) else Anomaly.UNSEEN_WRITE,
                            f"partition {partition}: {consumer} never read {len(missing)} records, the first at {missing[0]}")


def reader_violations(events, log):
    """Every reader must have read each partition's records once, in order, and to the end."""
    yield from content_violations(events, "read", log)
    reads, positions = collections.defaultdict(list), {}
    for e in of_kind(events, "read"):
        partition, offset = e.details[:2]
        if offset <= positions.get((e.client, partition), -1):
            yield Violation(Anomaly.REORDERING, f"partition {partition}: {e.client} read {offset} after {positions[e.client, partition]}")
        positions[e.client, partition] = offset
        reads[e.client].append(e)
    for client, each in reads.items():
        yield from coverage_violations(client, each, log)


def group_violations(events, log):
    """The members of one group must have processed every record. A partition's new owner must resume at or after the
    committed offset: a lower offset means that the group lost a commit.
    """
    yield from content_violations(events, "processed", log)
    if processed := of_kind(events, "processed"):
        yield from coverage_violations("the group", processed, log)
    committed, min_resume_offset = {}, {}
    # Sort commits last within a millisecond: a commit with the same timestamp as an assignment may have happened after
    # that assignment.
    for e in sorted(events, key=lambda e: (e.time, e.kind == "committed")):
        if e.kind == "committed":
            partition, offset = e.details
            committed[partition] = max(committed.get(partition, 0), offset)
            min_resume_offset[e.client, partition] = offset
        elif e.kind == "assigned":
            min_resume_offset[e.client, e.details[0]] = committed.get(e.details[0], 0)
        elif e.kind == "processed":
            partition, offset = e.details[:2]
            if offset < min_resume_offset.get((e.client, partition), 0):
                yield Violation(Anomaly.LOST_COMMIT, f"partition {partition}: {e.client} began at {offset} after "
                                                     f"{min_resume_offset.pop((e.client, partition))} was committed")
