"""Stream processors get exactly the records that a schedule topic has delivered."""
import pathlib

import pytest

from tests.clients.exactly_once import flink_copy, shop
from tests.harness.application import JavaApplication
from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.records import committed
from tests.harness.schedules import DAY_MS, TARGET, await_metrics, deliver_some, remove_delay, read, values

pytestmark = pytest.mark.moldau_only("Apache Kafka has no schedule topics")

JAVA = pathlib.Path(__file__).resolve().parent / "java"
COUNT = 2000


def test_bounded_flink_job(world):
    delivered, file = deliver_some(world, COUNT), world.directory / "values"
    with JavaApplication(world.directory / "export", JAVA / "Export.java", *flink_copy.ARTIFACTS) as job:
        job.start(world.bootstrap, TARGET, file)
        check(job.process.wait(TIMEOUT) == 0, f"the job has failed:\n{job.output()}")
    equal(sorted(file.read_text().splitlines()), sorted(values(delivered)), "the records that the job read")


def test_streams(world):
    """The application forwards its input to a retry topic, where the records are delayed again."""
    delivered = deliver_some(world, COUNT)
    world.create("again")
    world.create("retry", moldau_schedule_target="again", moldau_schedule_delay_ms=DAY_MS)
    with JavaApplication(world.directory / "forward", JAVA / "Forward.java", f"org.apache.kafka:kafka-streams:{shop.VERSION}") as streams:
        streams.start(world.bootstrap, TARGET, "retry")
        streams.expect(lambda: len(committed(world, "retry")) >= COUNT, "all records are forwarded")
    await_metrics(world.node, "retry", waiting_records=COUNT, due_records=0, delivered_records_total=0)
    remove_delay(world.node, "retry")
    await_metrics(world.node, "retry", delivered_records_total=COUNT)
    redelivered = read(world, "again")
    equal(sorted(values(redelivered)), sorted(values(delivered)), "the redelivered records")
    equal({len(r.headers) for r in redelivered}, {2}, "the number of headers after a second delivery")
