"""Checks what clients saw of a topic while a test disturbed the cluster against what the topic holds at the end.

`events` are the clients' reports (tests/programs/clients/README.md). `log` maps each partition to its records, [(offset,
(producer, number))], as a read_committed consumer gets them. All functions return the faults that they find.
"""
import collections
import itertools

Event = collections.namedtuple("Event", "time client kind details")


def event(line):
    """Parses a client's line. Numbers become integers."""
    time, client, kind, *details = line.split(" ")
    return Event(int(time), client, kind, tuple(int(d) if d.lstrip("-").isdigit() else d for d in details))


def of_kind(events, kind):
    return [e for e in events if e.kind == kind]


def longest_silence(events, partitions, since, until):
    """Returns the longest time between `since` and `until` in which one of the partitions acknowledged nothing."""
    times = {partition: [since] for partition in range(partitions)}
    for e in sorted(of_kind(events, "acknowledged")):
        if since < e.time < until:
            times[e.details[0]].append(e.time)
    return max(b - a for each in times.values() for a, b in itertools.pairwise([*each, until]))


def faults_of_clients(events):
    """No client may fail, or have to replace its producer."""
    return [f"{e.client} failed: {' '.join(map(str, e.details))}" for e in events if e.kind in ("failed", "replaced")]


def faults_of_writers(events, log, writer_of):
    """Every acknowledged record must be at its offset, no aborted one may be visible, and each producer's records must
    be there once and in order. `writer_of(partition, offset)` returns the producer id and epoch in the log: if they
    differ, the client sent the record twice."""
    places, faults = places_of_records(log, writer_of)
    for e in of_kind(events, "acknowledged"):
        partition, number, offset = e.details
        found = places.get((partition, e.client, number))
        if not found or (offset >= 0 and offset not in found):
            faults.append(f"partition {partition}: record {number} of {e.client} was acknowledged at {offset}; "
                          f"it is at {found or 'no offset'}")
    for e in of_kind(events, "aborted"):
        partition, number = e.details
        if (partition, e.client, number) in places:
            faults.append(f"partition {partition}: record {number} of {e.client} was aborted and can be read")
    return faults


def places_of_records(log, writer_of):
    """Returns (partition, producer, number) -> offsets, and the records that are doubled or out of order."""
    places, faults = {}, []
    for partition, records in log.items():
        highest = {}
        for offset, (producer, number) in records:
            earlier = places.setdefault((partition, producer, number), [])
            if any(writer_of(partition, offset) == writer_of(partition, other) for other in earlier):
                faults.append(f"partition {partition}: record {number} of {producer} is at {earlier} and at {offset}")
            elif not earlier and number < highest.get(producer, -1):
                faults.append(f"partition {partition}: record {number} of {producer} at {offset} follows its record "
                              f"{highest[producer]}")
            earlier.append(offset)
            highest[producer] = max(number, highest.get(producer, -1))
    return places, faults


def faults_of_readers(events, log):
    """Every reader must have read each partition's records once, in order, and to the end."""
    seen = collections.defaultdict(list)
    for e in of_kind(events, "read"):
        partition, offset, producer, number = e.details
        seen[e.client, partition].append((offset, (producer, number)))
    faults = []
    for client in sorted({client for client, _ in seen}):
        for partition, records in log.items():
            got = seen[client, partition]
            same = next((i for i, (a, b) in enumerate(zip(got, records)) if a != b), min(len(got), len(records)))
            if got != records:
                faults.append(f"partition {partition}: {client} read {got[same:same + 1] or 'nothing more'} where the "
                              f"log has {records[same:same + 1] or 'ended'}")
    return faults


def faults_of_members(events, log):
    """The members of a group must have processed every record. Who is assigned a partition must go on at the offset
    that was committed, or behind it: a lower one means that the group lost a commit."""
    faults = []
    content = {(partition, offset): record for partition, records in log.items() for offset, record in records}
    committed, first_allowed, processed = {}, {}, set()
    # A commit in the same millisecond as an assignment may have come after it.
    for e in sorted(events, key=lambda e: (e.time, e.kind == "committed")):
        if e.kind == "committed":
            partition, offset = e.details
            committed[partition] = max(committed.get(partition, 0), offset)
        elif e.kind == "assigned":
            first_allowed[e.client, e.details[0]] = committed.get(e.details[0], 0)
        elif e.kind == "processed":
            partition, offset, producer, number = e.details
            processed.add((partition, offset))
            if content.get((partition, offset)) != (producer, number):
                faults.append(f"partition {partition}: {e.client} read record {number} of {producer} at {offset}, "
                              f"where the log has {content.get((partition, offset))}")
            if offset < first_allowed.get((e.client, partition), 0):
                faults.append(f"partition {partition}: {e.client} began at {offset} after "
                              f"{first_allowed[e.client, partition]} was committed")
                del first_allowed[e.client, partition]  # one report is enough
    if processed:
        faults += [f"partition {p}: no member of the group read {offset}" for p, offset in content.keys() - processed]
    return faults
