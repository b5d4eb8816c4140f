"""Runs java/Copy.java, a Flink job with an exactly-once sink, which goes on from its last checkpoint."""
import collections
import pathlib

from tests.clients.exactly_once.kills import kill_at_work
from tests.harness.application import JavaApplication
from tests.harness.checks import check, eventually
from tests.harness.records import Input, committed, create_topics

COPY = pathlib.Path(__file__).resolve().parent / "java" / "Copy.java"
VERSION = "2.2.1"
ARTIFACTS = ("org.apache.flink:flink-connector-kafka:5.0.0-2.2",
             *(f"org.apache.flink:flink-{name}:{VERSION}" for name in ("streaming-java", "clients", "connector-base")))


def last_checkpoint(folder):
    """Returns the last one that is complete: it has a file with metadata. None if there is none."""
    complete = list(folder.glob("*/chk-*/_metadata"))
    return max(complete, key=lambda file: file.stat().st_mtime_ns).parent if complete else None


def run_copy(folder, node, kills, strategy="INCREMENTING"):
    """Fails if the copy of a topic has too much or too little. Kills the node `kills` times, and the job at every other
    time."""
    with JavaApplication(folder, COPY, *ARTIFACTS) as job:
        create_topics(node, "from", "to")
        checkpoints = folder / "checkpoints"

        def restart():
            job.kill()
            job.start(node.bootstrap, checkpoints, strategy, *filter(None, [last_checkpoint(checkpoints)]))

        job.start(node.bootstrap, checkpoints, strategy)
        with Input(node, lambda number: [("from", None, str(number))]) as numbers:
            kill_at_work(node, "to", kills, restart)
            count = numbers.finish()
        eventually(lambda: len(committed(node, "to")) >= count, f"{count} records are copied")
        seen = collections.Counter(int(value) for _, value in committed(node, "to"))
        wanted = collections.Counter(range(count))
        check(seen == wanted, f"{(seen - wanted).total()} records too many, {(wanted - seen).total()} missing")
        print(f"    {count} records")
