"""Checks the files of a log directory with kafka-dump-log, and compares the replicas of a partition."""
import collections
import contextlib
import itertools
import pathlib
import re
import struct

BATCH_HEADER_SIZE = 61

# A magic 2 record batch. `next` is its last offset + 1, `producer` the producer id and epoch, and `data` the raw bytes.
Batch = collections.namedtuple("Batch", "first next leader_epoch producer data")


def dump_log_errors(tools, data, files_per_call=40):
    """Returns all errors that kafka-dump-log reports for the segments, indexes and snapshots in the log directory `data`."""
    data = pathlib.Path(data)
    errors = []

    def dump(files, *options):
        for position in range(0, len(files), files_per_call):
            result = tools.run("kafka-dump-log", "--files", ",".join(map(str, files[position:position + files_per_call])), *options)
            output = result.out + result.err
            if result.code:
                errors.append(f"code {result.code}: {output[-600:]}")
            for line in output.splitlines():
                if "isvalid: false" in line or re.search(r"Found (?!0 )|Mismatch|[Cc]orrupt|invalid bytes|Exception|Index offset|Error", line):
                    errors.append(line[:300])

    logs = sorted(data.glob("*-*/*.log"))
    dump([f for f in logs if f.stat().st_size])
    dump([f for f in sorted(data.glob("*-*/*.index")) if f.stat().st_size], "--index-sanity-check")
    dump([f for f in sorted(data.glob("*-*/*.timeindex")) if f.stat().st_size and f.with_suffix(".log").stat().st_size], "--index-sanity-check")
    dump(sorted(data.glob("*-*/*.snapshot")))
    return errors


def segment_contents(partition):
    """Yields each segment's bytes in offset order, except those that a running node has removed since they were listed."""
    for segment in sorted(pathlib.Path(partition).glob("*.log")):
        with contextlib.suppress(FileNotFoundError):
            yield segment.read_bytes()


def batches(partition):
    """Yields the batches in a partition directory in offset order. Stops reading a segment at a partial batch."""
    for data in segment_contents(partition):
        position = 0
        while position + BATCH_HEADER_SIZE <= len(data):
            first, size, leader_epoch = struct.unpack_from(">qii", data, position)
            (last_delta,) = struct.unpack_from(">i", data, position + 23)
            end = position + 12 + size
            if size <= 0 or end > len(data):
                break
            yield Batch(first, first + last_delta + 1, leader_epoch, struct.unpack_from(">qh", data, position + 43), data[position:end])
            position = end


def difference(replicas, end):
    """Compares a partition's replica directories, from the highest log start offset up to offset `end`. Describes
    the first batch that differs, or returns None.
    """
    logs = [[b for b in batches(directory) if b.next <= end] for directory in replicas]
    starts = [log[0].first if log else 0 for log in logs]
    logs = [[b for b in log if b.first >= max(starts)] for log in logs]
    for found in itertools.zip_longest(*logs):
        if any(b is None or b.data != found[0].data for b in found):
            return "; ".join(f"{directory.parents[1].name} has {str(b)[:200] if b else 'no more batches'}"
                             for directory, b in zip(replicas, found))
    return None


def java_hash(text):
    """Returns the absolute value of Java's String.hashCode, which determines a group's partition of __consumer_offsets."""
    value = 0
    for c in text:
        value = (31 * value + ord(c)) & 0xFFFFFFFF
    return value if value < 1 << 31 else (1 << 32) - value
