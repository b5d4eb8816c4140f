"""ScheduledLoad: writes records with random due times to a schedule topic while a test injects faults."""
import collections
import heapq
import random

from tests.harness.checks import check, equal, eventually
from tests.harness.records import Input
from tests.harness.schedules import SCHEDULE, now_ms, read, record, values, write

WrittenRecord = collections.namedtuple("WrittenRecord", "due_ms offset acknowledged_ms value")


class ScheduledLoad(Input):
    """The target topic must use LogAppendTime, so that each record's timestamp is its delivery time."""

    def __init__(self, cluster):
        self.cluster, self.written = cluster, collections.defaultdict(list)
        super().__init__(cluster, self.records, pause_s=0.005)

    @staticmethod
    def records(number):
        due_ms = now_ms() + random.choice((0, random.randrange(3000)))
        yield SCHEDULE, str(number), f"{number} {due_ms}", ("moldau.deliver.at", str(due_ms))

    def on_delivery(self, error, message):
        super().on_delivery(error, message)
        written, value = self.written[message.partition()], message.value().decode()
        written.append(WrittenRecord(int(value.split()[1]), len(written), now_ms(), value))

    def await_delivery(self):
        """Waits until each partition has delivered a record written after this call began."""
        first, partitions = self.count, self.cluster.metadata().topics[SCHEDULE].keys()
        eventually(lambda: {r.partition for r in read(self.cluster) if int(r.value.split()[0]) > first} == partitions,
                   "each partition delivers")

    def verify(self):
        """Stops the load. Each record must be delivered exactly once, in order, and not early."""
        print(f"    {self.finish()} records")
        write(self.cluster, [record("end", partition=p, deliver_at=max(written).due_ms) for p, written in self.written.items()])
        eventually(lambda: values(read(self.cluster)).count("end") >= len(self.written), "the last records are delivered")
        target = read(self.cluster)
        for partition, written in self.written.items():
            verify_partition(written, [r for r in target if r.partition == partition][:-1])


def verify_partition(written, delivered):
    origins = [int(dict(r.headers)["moldau.delayed.offset"]) for r in delivered]
    actual, expected = collections.Counter(origins), collections.Counter(range(len(written)))
    equal((sorted(expected - actual), sorted(actual - expected)), ([], []), "missing and duplicated offsets")
    not_yet_pending, pending = collections.deque(written), []
    for copy, origin in zip(delivered, origins):
        original = written[origin]
        equal(copy.value.decode(), original.value, f"the value from offset {origin}")
        check(copy.timestamp >= original.due_ms, f"{original} was delivered early, at {copy.timestamp}")
        # Check the delivery order only against records that are known to have been pending when this record was
        # delivered: those with a lower offset, or acknowledged before its due time.
        while not_yet_pending and (not_yet_pending[0].offset <= origin or not_yet_pending[0].acknowledged_ms < original.due_ms):
            heapq.heappush(pending, not_yet_pending.popleft())
        equal(original, heapq.heappop(pending), f"the record at offset {copy.offset} of partition {copy.partition}")
