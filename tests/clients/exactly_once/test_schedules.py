"""Stream processors get exactly the records that a schedule topic has delivered."""
import pathlib

import pytest

from tests.clients.exactly_once import flink_copy, shop
from tests.harness.application import JavaApplication
from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.records import committed
from tests.harness.schedules import DAY_MS, TARGET, await_metrics, deliver_some, end_delay, read, values

pytestmark = pytest.mark.moldau_only("Apache Kafka has no schedule topics")

JAVA = pathlib.Path(__file__).resolve().parent / "java"
COUNT = 2000


def test_bounded_flink_job(world):
    delivered, file = deliver_some(world, COUNT), world.folder / "values"
    with JavaApplication(world.folder / "export", JAVA / "Export.java", *flink_copy.ARTIFACTS) as job:
        job.start(world.bootstrap, TARGET, file)
        check(job.process.wait(TIMEOUT) == 0, f"the job has failed:\n{job.said()}")
    equal(sorted(file.read_text().splitlines()), sorted(values(delivered)), "what the job read")


def test_streams(world):
    """It sends what it reads to a retry topic, where the records wait again."""
    delivered = deliver_some(world, COUNT)
    world.create("again")
    world.create("retry", moldau_schedule_target="again", moldau_schedule_delay_ms=DAY_MS)
    with JavaApplication(world.folder / "forward", JAVA / "Forward.java", f"org.apache.kafka:kafka-streams:{shop.VERSION}") as streams:
        streams.start(world.bootstrap, TARGET, "retry")
        streams.expect(lambda: len(committed(world, "retry")) >= COUNT, "all records are sent on")
    await_metrics(world.node, "retry", waiting_records=COUNT, due_records=0, delivered_records_total=0)
    end_delay(world.node, "retry")
    await_metrics(world.node, "retry", delivered_records_total=COUNT)
    again = read(world, "again")
    equal(sorted(values(again)), sorted(values(delivered)), "what came again")
    equal({len(r.headers) for r in again}, {2}, "the number of headers after a second delivery")
