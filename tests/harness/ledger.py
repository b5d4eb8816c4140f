"""Ledger: records what was sent, acknowledged and read, and finds violations of what an idempotent producer guarantees.

Each producer numbers its records in each partition, and sends each number once, in order. So the log must hold 0, 1, 2, ... for each producer without
gaps, duplicates or reordering, and every acknowledged number at the acknowledged offset.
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
        """Notes an acknowledgement. Returns a fault if another record was acknowledged with the same offset."""
        with self.lock:
            told = self.acknowledged.setdefault(partition, {})
            other = told.setdefault(offset, (producer, number))
        return None if other == (producer, number) else f"partition {partition}: offset {offset} was acknowledged for both {other} and {producer, number}"

    def acknowledged_so_far(self):
        with self.lock:
            return {partition: dict(told) for partition, told in self.acknowledged.items()}

    def producers_acknowledged(self):
        with self.lock:
            return {producer for told in self.acknowledged.values() for producer, _ in told.values()}

    def acknowledged_count(self):
        with self.lock:
            return sum(map(len, self.acknowledged.values()))

    def compare(self, partition, start, end, records, acknowledged):
        """Returns the faults in `records`, [(offset, (producer, number))], which were read from `start` up to the high watermark `end`. `acknowledged`
        must have been taken before the read started."""
        faults = []
        content = self.content.setdefault(partition, {})
        for offset, who in records:
            if offset in content:
                if content[offset] != who:
                    faults.append(f"partition {partition}: offset {offset} held {content[offset]} and holds {who} now")
                continue
            content[offset] = who
            producer, number = who
            last = self.last_read.get((producer, partition), -1)
            if number <= last:
                faults.append(f"partition {partition}: {who} at offset {offset} is a duplicate or out of order: it follows {last}")
            elif number > last + 1:
                faults.append(f"partition {partition}: {who} at offset {offset} follows {last}: {number - last - 1} records are lost")
            self.last_read[(producer, partition)] = max(number, last)
        found = dict(records)
        for offset, who in acknowledged.get(partition, {}).items():
            if offset >= end:
                faults.append(f"partition {partition}: {who} was acknowledged at offset {offset}, and the log ends at {end}")
            elif offset >= start and found.get(offset) != who:
                faults.append(f"partition {partition}: {who} was acknowledged at offset {offset}, where {found.get(offset)} is")
        return faults

    def unread(self):
        """Describes the partitions of which not every sent record was read."""
        return [f"producer {producer}, partition {partition}: sent {sent}, read {self.last_read.get((producer, partition), -1) + 1}"
                for (producer, partition), sent in self.next_number.items() if self.last_read.get((producer, partition), -1) + 1 != sent]
