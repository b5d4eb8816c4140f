"""ScheduledLoad: writes records with random due times to a schedule topic while a case disturbs the cluster."""
import collections
import heapq
import random

from tests.harness.checks import check, equal, eventually
from tests.harness.records import Input
from tests.harness.schedules import SCHEDULE, now_ms, read, record, values, write

Written = collections.namedtuple("Written", "due_ms offset acknowledged_ms value")


class ScheduledLoad(Input):
    """The target needs LogAppendTime, so that its own leader tells when each record came."""

    def __init__(self, cluster):
        self.cluster, self.written = cluster, collections.defaultdict(list)
        super().__init__(cluster, self.records, pause_s=0.005)

    @staticmethod
    def records(number):
        due_ms = now_ms() + random.choice((0, random.randrange(3000)))
        yield SCHEDULE, str(number), f"{number} {due_ms}", ("moldau.deliver.at", str(due_ms))

    def note(self, error, message):
        super().note(error, message)
        written, value = self.written[message.partition()], message.value().decode()
        written.append(Written(int(value.split()[1]), len(written), now_ms(), value))

    def await_delivery(self):
        """Waits until each partition has delivered a record that is yet to be written."""
        first, partitions = self.count, self.cluster.look().topics[SCHEDULE].keys()
        eventually(lambda: {r.partition for r in read(self.cluster) if int(r.value.split()[0]) > first} == partitions,
                   "each partition delivers")

    def verify(self):
        """Ends the load. Each record must come exactly once, in order, and not early."""
        print(f"    {self.finish()} records")
        write(self.cluster, [record("end", partition=p, deliver_at=max(written).due_ms) for p, written in self.written.items()])
        eventually(lambda: values(read(self.cluster)).count("end") >= len(self.written), "the last records are delivered")
        target = read(self.cluster)
        for partition, written in self.written.items():
            verify_partition(written, [r for r in target if r.partition == partition][:-1])


def verify_partition(written, delivered):
    origins = [int(dict(r.headers)["moldau.delayed.offset"]) for r in delivered]
    seen, wanted = collections.Counter(origins), collections.Counter(range(len(written)))
    equal((sorted(wanted - seen), sorted(seen - wanted)), ([], []), "the offsets that never came, and those that came twice")
    later, waiting = collections.deque(written), []
    for copy, origin in zip(delivered, origins):
        original = written[origin]
        equal(copy.value.decode(), original.value, f"the value from offset {origin}")
        check(copy.timestamp >= original.due_ms, f"{original} came early, at {copy.timestamp}")
        # Only these are known to have waited when it was chosen.
        while later and (later[0].offset <= origin or later[0].acknowledged_ms < original.due_ms):
            heapq.heappush(waiting, later.popleft())
        equal(original, heapq.heappop(waiting), f"the record at offset {copy.offset} of partition {copy.partition}")
