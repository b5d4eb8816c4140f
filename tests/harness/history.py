"""Checks the history that clients observed during fault injection against the topic's final contents.

`events` are the clients' reports (tests/programs/clients/README.md). `log` maps each partition to its records,
[(offset, (producer, number))], as a read_committed consumer sees them. Each check returns a list of violations.
"""
import collections
import itertools

Event = collections.namedtuple("Event", "time client kind details")


def event(line):
    """Parses one line of client output, converting numbers to int."""
    time, client, kind, *details = line.split(" ")
    return Event(int(time), client, kind, tuple(int(d) if d.lstrip("-").isdigit() else d for d in details))


def of_kind(events, kind):
    return [e for e in events if e.kind == kind]


def longest_ack_gap(events, partitions, since, until):
    """Returns the longest gap between acknowledgements on any partition, from `since` to `until`."""
    times = {partition: [since] for partition in range(partitions)}
    for e in sorted(of_kind(events, "acknowledged")):
        if since < e.time < until:
            times[e.details[0]].append(e.time)
    return max(b - a for each in times.values() for a, b in itertools.pairwise([*each, until]))


def client_violations(events):
    """No client may fail, or have to replace its producer."""
    return [f"{e.client} failed: {' '.join(map(str, e.details))}" for e in events if e.kind in ("failed", "replaced")]


def writer_violations(events, log, writer_of):
    """Every acknowledged record must be at its offset, no aborted record may be visible, and each producer's records
    must appear once and in order. `writer_of(partition, offset)` returns the producer id and epoch in the log.
    Two copies of a record with a different producer id or epoch are not a violation: the client resent the
    record, and idempotence only deduplicates within one epoch.
    """
    offsets, violations = record_offsets(log, writer_of)
    for e in of_kind(events, "acknowledged"):
        partition, number, offset = e.details
        found = offsets.get((partition, e.client, number))
        if not found or (offset >= 0 and offset not in found):
            violations.append(f"partition {partition}: record {number} of {e.client} was acknowledged at {offset}; "
                              f"found at {found or 'no offset'}")
    for e in of_kind(events, "aborted"):
        partition, number = e.details
        if (partition, e.client, number) in offsets:
            violations.append(f"partition {partition}: record {number} of {e.client} was aborted and can be read")
    return violations


def record_offsets(log, writer_of):
    """Returns (partition, producer, number) -> offsets, and a violation for each duplicated or reordered record."""
    offsets, violations = {}, []
    for partition, records in log.items():
        highest = {}
        for offset, (producer, number) in records:
            earlier = offsets.setdefault((partition, producer, number), [])
            if any(writer_of(partition, offset) == writer_of(partition, other) for other in earlier):
                violations.append(f"partition {partition}: record {number} of {producer} is at {earlier} and at {offset}")
            elif not earlier and number < highest.get(producer, -1):
                violations.append(f"partition {partition}: record {number} of {producer} at {offset} follows its record "
                                  f"{highest[producer]}")
            earlier.append(offset)
            highest[producer] = max(number, highest.get(producer, -1))
    return offsets, violations


def reader_violations(events, log):
    """Every reader must have read each partition's records once, in order, and to the end."""
    consumed = collections.defaultdict(list)
    for e in of_kind(events, "read"):
        partition, offset, producer, number = e.details
        consumed[e.client, partition].append((offset, (producer, number)))
    violations = []
    for client in sorted({client for client, _ in consumed}):
        for partition, records in log.items():
            actual = consumed[client, partition]
            common_prefix = next((i for i, (a, b) in enumerate(zip(actual, records)) if a != b), min(len(actual), len(records)))
            if actual != records:
                violations.append(f"partition {partition}: {client} read {actual[common_prefix:common_prefix + 1] or 'nothing more'} where the "
                                  f"log has {records[common_prefix:common_prefix + 1] or 'ended'}")
    return violations


def group_violations(events, log):
    """The group's members must have processed every record. A partition's new owner must resume at or after the
    committed offset: a lower offset means that the group lost a commit.
    """
    violations = []
    content = {(partition, offset): record for partition, records in log.items() for offset, record in records}
    committed, min_resume_offset, processed = {}, {}, set()
    # Sort commits last within a millisecond: a commit with the same timestamp as an assignment may have happened after
    # that assignment.
    for e in sorted(events, key=lambda e: (e.time, e.kind == "committed")):
        if e.kind == "committed":
            partition, offset = e.details
            committed[partition] = max(committed.get(partition, 0), offset)
        elif e.kind == "assigned":
            min_resume_offset[e.client, e.details[0]] = committed.get(e.details[0], 0)
        elif e.kind == "processed":
            partition, offset, producer, number = e.details
            processed.add((partition, offset))
            if content.get((partition, offset)) != (producer, number):
                violations.append(f"partition {partition}: {e.client} read record {number} of {producer} at {offset}, "
                                  f"where the log has {content.get((partition, offset))}")
            if offset < min_resume_offset.get((e.client, partition), 0):
                violations.append(f"partition {partition}: {e.client} began at {offset} after "
                                  f"{min_resume_offset[e.client, partition]} was committed")
                del min_resume_offset[e.client, partition]  # one report is enough
    if processed:
        violations += [f"partition {p}: no member of the group read {offset}" for p, offset in content.keys() - processed]
    return violations
