"""A distributed Kafka Connect worker with an exactly-once source connector."""
import threading
import time

import pytest

from tests.clients.exactly_once.kills import kill_under_load
from tests.harness.checks import equal, eventually
from tests.harness.connect import FILES, Worker
from tests.harness.records import committed, create_topics

PROPERTIES = {
    "exactly.once.source.support": "enabled",
    # These determine how soon a killed worker's tasks are reassigned.
    "session.timeout.ms": 2000, "heartbeat.interval.ms": 500, "scheduled.rebalance.max.delay.ms": 0,
}


class File:
    """A file that grows by a line every few milliseconds."""

    def __init__(self, path):
        self.path, self.count, self.stopping = path, 0, threading.Event()
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        with open(self.path, "a") as file:
            while not self.stopping.wait(0.005):
                file.write(f"line {self.count}\n")
                file.flush()
                self.count += 1

    def finish(self):
        self.stopping.set()
        self.thread.join()
        return [f"line {number}" for number in range(self.count)]

    def __enter__(self):
        return self

    def __exit__(self, *unused):
        self.finish()


@pytest.mark.qualify("restarting workers takes a minute")
def test_connect(world):
    """A source connector writes each line of a file exactly once despite worker and node crashes."""
    with world.start_node(group_min_session_timeout_ms=1000) as node, \
            Worker(world.directory / "worker", node, world.port + 10, FILES, PROPERTIES) as worker, \
            File(world.directory / "lines.txt") as file:
        create_topics(node, "from-file", partitions=1)

        def restart():
            worker.kill()
            worker.start()

        worker.start()
        worker.run("lines", {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector",
                             "file": str(file.path), "topic": "from-file", "exactly.once.support": "required",
                             "transaction.boundary": "poll"})
        kill_under_load(node, "from-file", 3 * world.options.scale, restart)
        lines = file.finish()
        eventually(lambda: len(committed(node, "from-file")) >= len(lines), f"{len(lines)} lines are in the topic")
        time.sleep(1)  # allow unexpected records to arrive
        equal([value for _, value in committed(node, "from-file")], lines, "the topic")
        print(f"    {len(lines)} lines")
