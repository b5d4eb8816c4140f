"""Schedule topic replicas are never placed on Apache Kafka brokers, which would not deliver the records."""
import pytest

from tests.harness.checks import check, equal, eventually
from tests.harness.requests import create_topic

INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT = 38, 39
SCHEDULE = {"moldau.schedule.target": "reminders"}


@pytest.mark.moldau_only("Apache Kafka has no schedule topics")
def test_schedule_topics_avoid_kafka(world):
    cluster = world.new_cluster(controller="moldau", peers=1, static_quorum=True)
    cluster.start()
    kafka, moldau = cluster.brokers
    cluster.create_topic("reminders", [[kafka.number, moldau.number]] * 4)
    for placement, expected in (({"replication_factor": 2}, INVALID_REPLICATION_FACTOR),
                                ({"replicas": [[moldau.number, kafka.number]]}, INVALID_REPLICA_ASSIGNMENT)):
        code, message = create_topic(moldau.port, "scheduled", configs=SCHEDULE, **placement)
        equal(code, expected, f"the error for {placement}")
        check("Apache Kafka" in message, message)
    equal(create_topic(kafka.port, "scheduled", partitions=4, configs=SCHEDULE), (0, ""), "the response through Kafka")
    partitions = eventually(lambda: cluster.metadata(kafka).topics.get("scheduled"), "Kafka knows the topic")
    equal([p.replicas for p in partitions.values()], [[moldau.number]] * 4, "the replicas")


@pytest.mark.moldau_only("Apache Kafka has no schedule topics")
def test_kafka_preserves_the_moldau_feature_flag(world):
    """The feature that identifies Moldau brokers is preserved in a Kafka controller's metadata snapshots."""
    cluster = world.new_cluster(peers=0)
    cluster.controller.properties["metadata.log.max.snapshot.interval.ms"] = "1000"
    cluster.start()
    directory = cluster.controller.data / "__cluster_metadata-0"
    eventually(lambda: any(b"moldau.schedules" in file.read_bytes() for file in directory.glob("*.checkpoint")),
               "a snapshot has the feature")
