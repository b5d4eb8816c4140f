"""kafka-configs on topics and brokers."""


def test_topic_configs(world):
    """A topic's settings are described, altered and reset as in Apache Kafka."""
    with world.transcript("configs_topic") as t:
        entity = ("--entity-type", "topics", "--entity-name", "settings")
        t.run("kafka-topics", "--create", "--topic", "settings", "--config", "retention.ms=3600000")
        t.run("kafka-configs", "--describe", *entity)
        t.run("kafka-configs", "--describe", "--all", *entity, ordered=False)
        t.run("kafka-configs", "--alter", *entity, "--add-config", "segment.bytes=1048576,max.message.bytes=2000000")
        t.run("kafka-configs", "--describe", *entity, ordered=False)
        t.run("kafka-configs", "--alter", *entity, "--add-config", "cleanup.policy=[compact,delete]")
        t.run("kafka-configs", "--alter", *entity, "--delete-config", "retention.ms,segment.bytes")
        t.run("kafka-configs", "--describe", *entity, ordered=False)
        t.run("kafka-configs", "--describe", "--entity-type", "topics", "--entity-name", "missing")


def test_rejected_configs(world):
    """Invalid configs are rejected with Apache Kafka's messages."""
    with world.transcript("configs_refused") as t:
        entity = ("--entity-type", "topics", "--entity-name", "refused")
        t.run("kafka-topics", "--create", "--topic", "refused")
        for setting in ("retention.ms=-2", "retention.ms=x", "no.such.key=1", "segment.bytes=1", "cleanup.policy=shred",
                        "compression.type=rar", "min.insync.replicas=0", "message.timestamp.type=Never", "max.message.bytes=-1",
                        "unclean.leader.election.enable=maybe", "min.compaction.lag.ms=-5"):
            t.run("kafka-configs", "--alter", *entity, "--add-config", setting)
        t.run("kafka-configs", "--alter", *entity, "--delete-config", "retention.ms")
        t.run("kafka-configs", "--alter", "--entity-type", "topics", "--entity-name", "missing", "--add-config", "retention.ms=1")
        t.run("kafka-configs", "--describe", *entity)


def test_broker_configs(world):
    """A broker's settings and the cluster-wide defaults behave as in Apache Kafka."""
    with world.transcript("configs_broker") as t:
        broker = ("--entity-type", "brokers", "--entity-name", "1")
        cluster_default = ("--entity-type", "brokers", "--entity-default")
        t.run("kafka-configs", "--describe", *broker, ordered=False)
        t.run("kafka-configs", "--describe", *cluster_default, ordered=False)
        t.run("kafka-configs", "--alter", *cluster_default, "--add-config", "log.retention.ms=7200000")
        t.run("kafka-configs", "--alter", *broker, "--add-config", "log.segment.delete.delay.ms=30000")
        t.run("kafka-configs", "--describe", *broker, ordered=False)
        t.run("kafka-configs", "--describe", *cluster_default, ordered=False)
        t.run("kafka-configs", "--alter", *broker, "--add-config", "log.dirs=/elsewhere")
        t.run("kafka-configs", "--alter", *cluster_default, "--add-config", "log.retention.ms=never")
        t.run("kafka-topics", "--create", "--topic", "inherits")
        t.run("kafka-configs", "--describe", "--all", "--entity-type", "topics", "--entity-name", "inherits",
              keep="retention.ms=|file.delete.delay")
        t.run("kafka-configs", "--alter", *cluster_default, "--delete-config", "log.retention.ms")
        t.run("kafka-configs", "--alter", *broker, "--delete-config", "log.segment.delete.delay.ms")
        t.run("kafka-configs", "--describe", *broker, ordered=False)


def test_group_and_client_configs(world):
    """Group and client metrics configs are described, altered and reset as in Apache Kafka."""
    with world.transcript("configs_groups") as t:
        entity = ("--entity-type", "groups", "--entity-name", "configured")
        t.run("kafka-configs", "--describe", *entity)
        t.run("kafka-configs", "--alter", *entity, "--add-config", "consumer.session.timeout.ms=50000,share.isolation.level=read_committed")
        t.run("kafka-configs", "--describe", *entity, ordered=False)
        t.run("kafka-configs", "--describe", "--all", *entity, ordered=False)
        t.run("kafka-configs", "--alter", *entity, "--add-config", "no.such.key=9")
        t.run("kafka-configs", "--alter", *entity, "--delete-config", "consumer.session.timeout.ms,share.isolation.level")
        t.run("kafka-configs", "--describe", *entity)
        entity = ("--entity-type", "client-metrics", "--entity-name", "subscription")
        t.run("kafka-configs", "--alter", *entity, "--add-config", "interval.ms=5000,metrics=org.apache.kafka.consumer.,match=[client_software_name=apache.*]")
        t.run("kafka-configs", "--describe", *entity)
        t.run("kafka-client-metrics", "--list")
        t.run("kafka-configs", "--alter", *entity, "--add-config", "interval.ms=5")
        t.run("kafka-configs", "--alter", *entity, "--add-config", "match=[colour=red]")
        t.run("kafka-configs", "--alter", *entity, "--delete-config", "interval.ms,metrics,match")
        t.run("kafka-client-metrics", "--list")
