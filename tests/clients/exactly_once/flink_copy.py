"""Runs java/Copy.java, a Flink job with an exactly-once sink that resumes from its last checkpoint."""
import collections
import pathlib

from tests.clients.exactly_once.kills import kill_under_load
from tests.harness.application import JavaApplication
from tests.harness.checks import check, eventually
from tests.harness.records import Input, committed, create_topics

COPY = pathlib.Path(__file__).resolve().parent / "java" / "Copy.java"
VERSION = "2.2.1"
ARTIFACTS = ("org.apache.flink:flink-connector-kafka:5.0.0-2.2",
             *(f"org.apache.flink:flink-{name}:{VERSION}" for name in ("streaming-java", "clients", "connector-base")))


def last_checkpoint(directory):
    """Returns the latest complete checkpoint (one with a _metadata file), or None."""
    complete = list(directory.glob("*/chk-*/_metadata"))
    return max(complete, key=lambda file: file.stat().st_mtime_ns).parent if complete else None


def check_output(node, count):
    actual = collections.Counter(int(value) for _, value in committed(node, "to"))
    expected = collections.Counter(range(count))
    check(actual == expected, f"{(actual - expected).total()} extra records, {(expected - actual).total()} missing")


def run_copy(directory, node, kills, strategy="INCREMENTING"):
    """Fails if the output topic has duplicate or missing records. Kills the node `kills` times, and the job every
    other time.
    """
    with JavaApplication(directory, COPY, *ARTIFACTS) as job:
        create_topics(node, "from", "to")
        checkpoints = directory / "checkpoints"

        def restart():
            job.kill()
            job.start(node.bootstrap, checkpoints, strategy, *filter(None, [last_checkpoint(checkpoints)]))

        job.start(node.bootstrap, checkpoints, strategy)
        with Input(node, lambda number: [("from", None, str(number))]) as numbers:
            kill_under_load(node, "to", kills, restart)
            count = numbers.finish()
        eventually(lambda: len(committed(node, "to")) >= count, f"{count} records are copied")
        check_output(node, count)
        print(f"    {count} records")
