"""Stream processors stop on Apache Kafka and go on in its mirror, with their state. Their results stay exact."""
import shutil

import pytest

from tests.clients.exactly_once import flink_copy, shop
from tests.harness.application import JavaApplication
from tests.harness.checks import TIMEOUT, equal, eventually
from tests.harness.records import Input, committed, create_topics
from tests.kafka.mirror.mirror import Mirror, start_kafka

pytestmark = pytest.mark.moldau_only("Apache Kafka has no mirrors")


def migrate(world, application, topics, records_of, start, stop):
    """Runs the application on Kafka until the last of `topics` has records, and then on Moldau. Input arrives all the
    time, except during the cut-over. Returns how many times `records_of` was called.
    """
    kafka = start_kafka(world)
    create_topics(kafka, *topics)
    mirror = Mirror(world, kafka)
    start(kafka)
    with Input(kafka, records_of, pause_s=0.01) as before:
        application.expect(lambda: len(committed(kafka, topics[-1])) > 1000, "the application has worked on Kafka")
        stop()
        count = before.count
        eventually(lambda: before.count > count + 100, "some input is left for Moldau")
        count = before.finish()
    mirror.stop()
    kafka.kill()
    start(world.node)
    with Input(world.node, lambda number: records_of(count + number), pause_s=0.01) as after:
        eventually(lambda: after.count > 100, "Moldau has input of its own")
        return count + after.finish()


@pytest.mark.parametrize("protocol, keeps_state", [("classic", True), ("classic", False), ("streams", True)])
def test_streams(world, protocol, keeps_state):
    """The application has a repartition topic and three changelogs. Without its local state, it restores that from the copies."""
    with JavaApplication(world.directory / "shop", shop.SHOP, f"org.apache.kafka:kafka-streams:{shop.VERSION}") as application:
        state = application.directory / "state"

        def start(node):
            application.start(node.bootstrap, state, "exactly_once_v2", protocol, 1)

        def stop():
            application.stop()
            if not keeps_state:
                shutil.rmtree(state)

        numbers = migrate(world, application, ["lines", "orders", "payments", "paid", "counts"], shop.records_of, start, stop)
        application.expect(lambda: shop.has_output(world.node, numbers), f"{numbers} lines are counted and {numbers} orders are paid")
        application.stop()
        shop.check_output(world.node, numbers)


@pytest.mark.parametrize("new_sink_uid", [[], ["new"]], ids=["same-sink", "new-sink"])
def test_flink(world, new_sink_uid):
    """The savepoint has the source's offsets. It also has the sink's last transactions, which the same sink commits again."""
    with JavaApplication(world.directory / "copy", flink_copy.COPY, *flink_copy.ARTIFACTS) as job:
        checkpoints = job.directory / "checkpoints"

        def start(node):
            resumption = [*checkpoints.glob("savepoint-*"), *new_sink_uid] if node.target == "moldau" else []
            job.start(node.bootstrap, checkpoints, "INCREMENTING", *resumption)

        def stop():
            (job.directory / "stop").touch()
            equal(job.process.wait(TIMEOUT), 0, "the job's exit code")

        count = migrate(world, job, ["from", "to"], lambda number: [("from", None, str(number))], start, stop)
        job.expect(lambda: len(committed(world.node, "to")) >= count, f"{count} records are copied")
        stop()
        flink_copy.check_output(world.node, count)
