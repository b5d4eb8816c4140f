"""Ledger: tracks sent, acknowledged and read records, and detects violations of the idempotent producer's
guarantees.

Each producer numbers its records per partition, and sends each number once, in order. The log must therefore hold
0, 1, 2, ... for each producer without gaps, duplicates or reordering, and every acknowledged number at its
acknowledged offset.
"""
import threading


class Ledger:
    def __init__(self):
        self.lock = threading.Lock()
        self.next_number = {}    # (producer, partition) -> number
        self.acknowledged = {}   # partition -> {offset: (producer, number)}
        self.content = {}        # partition -> {offset: (producer, number)}, as first read
        self.last_read = {}      # (producer, partition) -> the highest number read so far

    def send(self, producer, partition):
        """Returns the number of the next record."""
        number = self.next_number.get((producer, partition), 0)
        self.next_number[(producer, partition)] = number + 1
        return number

    def acknowledge(self, producer, partition, number, offset):
        """Records an acknowledgement. Returns a violation if another record was acknowledged at the same offset."""
        with self.lock:
            offsets = self.acknowledged.setdefault(partition, {})
            other = offsets.setdefault(offset, (producer, number))
        return None if other == (producer, number) else f"partition {partition}: offset {offset} was acknowledged for both {other} and {producer, number}"

    def acknowledged_so_far(self):
        with self.lock:
            return {partition: dict(offsets) for partition, offsets in self.acknowledged.items()}

    def producers_acknowledged(self):
        with self.lock:
            return {producer for offsets in self.acknowledged.values() for producer, _ in offsets.values()}

    def acknowledged_count(self):
        with self.lock:
            return sum(map(len, self.acknowledged.values()))

    def compare(self, partition, start, end, records, acknowledged):
        """Returns the violations in `records`, [(offset, (producer, number))], which were read from `start` up to
        the high watermark `end`. `acknowledged` must be a snapshot from before the read started.
        """
        violations = []
        content = self.content.setdefault(partition, {})
        for offset, record in records:
            if offset in content:
                if content[offset] != record:
                    violations.append(f"partition {partition}: offset {offset} held {content[offset]} and holds {record} now")
                continue
            content[offset] = record
            producer, number = record
            last = self.last_read.get((producer, partition), -1)
            if number <= last:
                violations.append(f"partition {partition}: {record} at offset {offset} is a duplicate or out of order: it follows {last}")
            elif number > last + 1:
                violations.append(f"partition {partition}: {record} at offset {offset} follows {last}: {number - last - 1} records are lost")
            self.last_read[(producer, partition)] = max(number, last)
        found = dict(records)
        for offset, record in acknowledged.get(partition, {}).items():
            if offset >= end:
                violations.append(f"partition {partition}: {record} was acknowledged at offset {offset}, but the log ends at {end}")
            elif offset >= start and found.get(offset) != record:
                violations.append(f"partition {partition}: {record} was acknowledged at offset {offset}, which holds {found.get(offset)}")
        return violations

    def unread(self):
        """Describes the partitions with records that were sent but not read."""
        return [f"producer {producer}, partition {partition}: sent {sent}, read {self.last_read.get((producer, partition), -1) + 1}"
                for (producer, partition), sent in self.next_number.items() if self.last_read.get((producer, partition), -1) + 1 != sent]
