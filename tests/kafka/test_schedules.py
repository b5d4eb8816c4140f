"""Schedule topics in a mixed deployment with Apache Kafka: records may be late, but each is delivered exactly once."""
import pytest

from tests.harness.checks import equal, eventually
from tests.harness.scheduled_load import ScheduledLoad
from tests.harness.schedules import (DAY_MS, JOURNAL, SCHEDULE, TARGET, alter, await_metrics, await_values, create, remove_delay, read,
                                     record, values, write)

pytestmark = pytest.mark.moldau_only("Apache Kafka has no schedule topics")


def test_kafka_leads_the_target_and_the_journal(world):
    """Each broker is killed in turn."""
    cluster = world.new_cluster(controller="moldau", static_quorum=True, peers=1, brokers_under_test=2)
    cluster.start()
    kafka, brokers_under_test = [cluster.peers[0].number], [broker_under_test.number for broker_under_test in cluster.brokers_under_test]
    cluster.create_topic(TARGET, [kafka, kafka], {"message.timestamp.type": "LogAppendTime"})
    cluster.create_topic(SCHEDULE, [brokers_under_test, brokers_under_test[::-1]], {"moldau.schedule.target": TARGET})
    with ScheduledLoad(cluster) as load:
        load.await_delivery()
        cluster.reassign({(JOURNAL, partition): kafka for partition in cluster.metadata().topics[JOURNAL]})
        for broker in cluster.brokers * world.options.scale:
            load.await_delivery()
            broker.kill()
            cluster.ensure_healthy()
        load.verify()


def test_directory_round_trip_through_kafka(world):
    """Apache Kafka drops Moldau's configs from its metadata snapshot. Neither broker deletes pending records,
    however short the broker's retention.
    """
    node = world.node = world.start_node(metadata_log_max_snapshot_interval_ms=1000, log_retention_ms=1000,
                                         log_retention_check_interval_ms=200, log_initial_task_delay_ms=0)
    create(world, target_configs={"retention_ms": -1}, delay_ms=DAY_MS)
    write(node, [record("waits"), record("delivered", deliver_after=0), record("tomorrow", deliver_after=DAY_MS)])
    await_values(node, ["delivered"])

    def snapshots():
        return set(node.data.glob("__cluster_metadata-0/*.checkpoint"))

    def await_retention(topic):
        world.create(topic)
        write(node, [record("brief")], topic)
        eventually(lambda: not read(node, topic), f"retention has emptied {topic}")

    node.stop()
    node.target, moldau_snapshots = "kafka", snapshots()
    node.start()
    write(node, [record("written to Kafka", deliver_after=0)])
    await_retention("on-kafka")
    eventually(lambda: snapshots() - moldau_snapshots, "Kafka has written a snapshot")
    node.stop()

    node.target = "moldau"
    node.start()
    await_metrics(node, stalled=1)
    eventually(lambda: "has no moldau.schedule.target" in node.output(1000), "the node logs the missing config")
    write(node, [record("written without a target", deliver_after=0)])
    await_retention("on-moldau")
    equal(values(read(node)), ["delivered"], "the target topic during the stall")

    alter(node, moldau_schedule_target=TARGET, moldau_schedule_delay_ms=DAY_MS)
    resumed = ["delivered", "written to Kafka", "written without a target"]
    await_values(node, resumed)
    remove_delay(node)
    await_values(node, [*resumed, "waits"])
    await_metrics(node, waiting_records=1, stalled=0)
