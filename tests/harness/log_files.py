"""Checks the files of a log directory with kafka-dump-log, and compares the replicas of a partition."""
import collections
import itertools
import pathlib
import re
import struct

BATCH_HEADER_SIZE = 61

# A record batch of magic 2. `next` is the offset behind it, `producer` the producer's id and epoch, `data` all its bytes.
Batch = collections.namedtuple("Batch", "first next leader_epoch producer data")


def faults_in_files(tools, data, files_at_once=40):
    """Returns all errors that kafka-dump-log reports for the segments, indexes and snapshots in the log directory `data`."""
    data = pathlib.Path(data)
    faults = []

    def dump(files, *options):
        for at in range(0, len(files), files_at_once):
            answer = tools.run("kafka-dump-log", "--files", ",".join(map(str, files[at:at + files_at_once])), *options)
            said = answer.out + answer.err
            if answer.code:
                faults.append(f"code {answer.code}: {said[-600:]}")
            for line in said.splitlines():
                if "isvalid: false" in line or re.search(r"Found (?!0 )|Mismatch|[Cc]orrupt|invalid bytes|Exception|Index offset|Error", line):
                    faults.append(line[:300])

    logs = sorted(data.glob("*-*/*.log"))
    dump([f for f in logs if f.stat().st_size])
    dump([f for f in sorted(data.glob("*-*/*.index")) if f.stat().st_size], "--index-sanity-check")
    dump([f for f in sorted(data.glob("*-*/*.timeindex")) if f.stat().st_size and f.with_suffix(".log").stat().st_size], "--index-sanity-check")
    dump(sorted(data.glob("*-*/*.snapshot")))
    return faults


def batches(partition):
    """Yields the batches in the folder of a partition, in the order of their offsets. An unfinished one ends a segment."""
    for segment in sorted(pathlib.Path(partition).glob("*.log")):
        data, at = segment.read_bytes(), 0
        while at + BATCH_HEADER_SIZE <= len(data):
            first, size, leader_epoch = struct.unpack_from(">qii", data, at)
            (last_delta,) = struct.unpack_from(">i", data, at + 23)
            end = at + 12 + size
            if size <= 0 or end > len(data):
                break
            yield Batch(first, first + last_delta + 1, leader_epoch, struct.unpack_from(">qh", data, at + 43), data[at:end])
            at = end


def difference(replicas, end):
    """Compares replicas of a partition, given by their folders, from the latest log start up to offset `end`.
    Describes the first batch that is not the same everywhere, or returns None."""
    logs = [[b for b in batches(folder) if b.next <= end] for folder in replicas]
    starts = [log[0].first if log else 0 for log in logs]
    logs = [[b for b in log if b.first >= max(starts)] for log in logs]
    for found in itertools.zip_longest(*logs):
        if any(b is None or b.data != found[0].data for b in found):
            return "; ".join(f"{folder.parents[1].name} has {str(b)[:200] if b else 'no more batches'}"
                             for folder, b in zip(replicas, found))
    return None


def java_hash(text):
    """Returns the absolute value of Java's String.hashCode, which determines a group's partition of __consumer_offsets."""
    value = 0
    for c in text:
        value = (31 * value + ord(c)) & 0xFFFFFFFF
    return value if value < 1 << 31 else (1 << 32) - value
