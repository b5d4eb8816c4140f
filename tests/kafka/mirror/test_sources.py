"""Mirrors of Apache Kafka 4.4, and of Apache Kafka 2.6 with ZooKeeper."""
import contextlib
import random
import time
import types

import pytest
from confluent_kafka import Consumer, TopicPartition

from tests.harness import share_groups
from tests.harness.captures import capture, differences
from tests.harness.certificates import Authority
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import ALL_CODECS, Librdkafka, Record, Security
from tests.harness.cluster import replicas_on
from tests.harness.command import as_json
from tests.harness.log_files import batches, dump_log_errors, segment_contents
from tests.harness.records import commit, committed, write
from tests.harness.transactions import Transactions
from tests.kafka.mirror.mirror import Mirror, start_kafka
from tests.kafka.mirror.old_kafka import OldKafka

pytestmark = pytest.mark.moldau_only("Apache Kafka has no mirrors")

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
MIRROR_RIGHTS = ["--allow-principal User:mirror --operation Read --operation DescribeConfigs --topic *",
                 "--allow-principal User:mirror --operation Describe --group *"]
CLUSTER_RIGHT = "--allow-principal User:mirror --operation Describe --cluster"
SHOP_RIGHTS = ["--allow-principal User:shop --operation Write --topic co --resource-pattern-type prefixed",
               "--deny-principal User:shop --deny-host 10.0.0.1 --operation Write --topic compacted",
               "--allow-principal User:shop --operation Write --transactional-id shop"]


def tool(world, node, name, arguments):
    return world.tools.run(name, "--bootstrap-server", node.bootstrap, *arguments.split()).ok()


def write_codecs(node, topic, codecs=ALL_CODECS):
    """Writes 100 records in each codec. Every second producer is idempotent."""
    for number, codec in enumerate(codecs):
        records = [Record(b"key-%d" % n, b"value " * (n % 50) or None, [("codec", codec.encode())]) for n in range(100)]
        Librdkafka().produce(node.bootstrap, topic, records, codec=codec, idempotent=number % 2 == 0)


def write_transactions(node, topic):
    transactions = Transactions(node.bootstrap, "shop")
    transactions.commit(topic, "first", "second")
    transactions.abort(topic, "aborted")
    transactions.commit(topic, "third")


def consumer_of(node, group, settings=None):
    return contextlib.closing(Consumer({"bootstrap.servers": node.bootstrap, "group.id": group, "enable.auto.commit": False,
                                        "auto.offset.reset": "earliest", **(settings or {})}))


def read_as_member(node, group, topic, count, protocol="classic"):
    with consumer_of(node, group, {"group.protocol": protocol}) as consumer:
        consumer.subscribe([topic])
        values = [message.value() for message in consumer.consume(count, TIMEOUT)]
        consumer.commit(asynchronous=False)
        return values


def log_of(node, topic):
    return b"".join(segment_contents(node.data / f"{topic}-0"))


# ---- Kafka 4.4


def start_secured_cluster(world):
    """Three brokers that keep records forever. Returns the cluster, and the address of its listeners for SASL."""
    cluster = world.new_cluster(peers=3, brokers_under_test=0, controller=None)
    for broker in cluster.brokers:
        broker.properties["listeners"] += f",SASL_PLAINTEXT://127.0.0.1:{broker.port + 3}"
        broker.properties |= AUTHORIZER | {
            "log.retention.hours": "-1", "log.cleaner.backoff.ms": "100", "share.coordinator.state.topic.num.partitions": "1",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config":
            'org.apache.kafka.common.security.plain.PlainLoginModule required user_mirror="secret";'}
    cluster.start()
    for rights in (*MIRROR_RIGHTS, CLUSTER_RIGHT, *SHOP_RIGHTS):
        tool(world, cluster, "kafka-acls", f"--add {rights}")
    return cluster, types.SimpleNamespace(bootstrap=",".join(f"127.0.0.1:{broker.port + 3}" for broker in cluster.brokers))


def write_bulk(cluster):
    """Writes 500 records. The first batch is small, so that it passes a throttle at once."""
    for count in (1, 199, 150, 150):
        Librdkafka().produce(cluster.bootstrap, "bulk", [Record(None, random.randbytes(2000)) for _ in range(count)], idempotent=True)


def fill(world, cluster):
    client = Librdkafka()
    cluster.create_topic("codecs", replicas_on(cluster.brokers, 3))
    for topic in ("bulk", "transactions", "trimmed", "jobs"):
        cluster.create_topic(topic, replicas_on(cluster.brokers, 1))
    cluster.create_topic("compacted", [[2, 3]], {"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0"})
    write_codecs(cluster, "codecs")
    write_bulk(cluster)
    write_transactions(cluster, "transactions")
    write(cluster, "trimmed", map(str, range(100)))
    plan = cluster.plan([{"topic": "trimmed", "partition": 0, "offset": 42}], version=1)  # in the middle of a batch
    cluster.tool("kafka-delete-records", "--offset-json-file", plan).ok()
    for keys in (range(10), range(5), range(3, 8), [10]):
        client.produce(cluster.bootstrap, "compacted", [Record(b"%d" % key, b"value") for key in keys])
    eventually(lambda: len(committed(cluster, "compacted")) == 11, "the topic is compacted")

    write(cluster, "jobs", map(str, range(10)))
    for protocol in ("classic", "consumer"):
        read_as_member(cluster, protocol, "jobs", 10, protocol)
    # Kafka goes on to report the start offset 0 for this group, but with a lag of 0.
    tool(world, cluster, "kafka-configs", "--alter --group done --add-config share.auto.offset.reset=earliest")
    tool(world, cluster, "kafka-console-share-consumer", "--group done --topic jobs --max-messages 10")
    tool(world, cluster, "kafka-share-groups", "--reset-offsets --group behind --topic trimmed --to-earliest --execute")
    with consumer_of(cluster, "noted") as consumer:
        commit(consumer, [TopicPartition("codecs", partition, 10 + partition, metadata=f"note {partition}") for partition in range(3)])


def end_offsets(world, node):
    """Those of the internal topics too."""
    return set(tool(world, node, "kafka-get-offsets", "").split())


def acls(world, node):
    """Returns the ACLs, except those on the cluster."""
    resources = tool(world, node, "kafka-acls", "--list").split("Current ACLs for resource")[1:]
    return sorted(sorted(resource.split("\n")) for resource in resources if "resourceType=CLUSTER" not in resource)


def contents(world, node):
    """Returns what a mirror must preserve: topic ids, records, producers, group offsets and ACLs."""
    def without(fields, *names):
        return {name: value for name, value in fields.items() if name not in names}

    captured = capture(world, node)
    return {"topics": {topic["name"]: {"id": topic["topicId"], "partitions": [without(p, "leader", "replicas", "isr") for p in topic["partitions"]]}
                       for topic in captured["topics"] if not topic["internal"]},
            "offsets": {group["groupId"]: [without(offset, "leaderEpoch") for offset in group.get("offsets", [])] for group in captured["groups"]},
            "acls": acls(world, node)}


def share_start_offset(world, node, group):
    return int(tool(world, node, "kafka-share-groups", f"--describe --offsets --group {group}").split()[-2])


def config_of(world, node, topic):
    """Returns the effective configs."""
    lines = tool(world, node, "kafka-configs", f"--describe --all --topic {topic}").splitlines()[1:]
    return dict(line.split()[0].split("=", 1) for line in lines)


def test_three_brokers(world):
    """A login that can only read copies everything, although a leader is killed. Apache Kafka can then take over the copy."""
    cluster, secured = start_secured_cluster(world)
    fill(world, cluster)
    login = world.directory / "source.properties"
    login.write_text("".join(f"{key}={value}\n" for key, value in
                             Security("SASL_PLAINTEXT", mechanism="PLAIN", username="mirror", password="secret").for_java().items()))
    ends = end_offsets(world, cluster)

    node = world.node = world.start_node(AUTHORIZER, offsets_topic_num_partitions=1, share_coordinator_state_topic_num_partitions=1)
    mirror = Mirror(world, secured, f"--source-config {login} --topic bulk --throttle 2kB")
    eventually(lambda: any(partition["end_offset"] > 0 for partition in mirror.partitions("bulk")), "the copy has begun")
    cluster.broker(cluster.metadata().topics["bulk"][0].leader).kill()
    check(mirror.partitions("bulk")[0]["end_offset"] < 500, "the copy was complete before the leader was killed")
    write_bulk(cluster)
    mirror.run("alter", "--topic .* --throttle none")
    eventually(lambda: mirror.partitions("bulk")[0]["end_offset"] == 1000, "the copy goes on from the new leader")
    check(len({batch.leader_epoch for batch in batches(node.data / "bulk-0")}) > 1, "the copy has only one leader epoch")
    equal(mirror.run("describe", "--wait")["notes"], [], "what the mirror leaves out")
    verified = mirror.run("verify", f"--source-config {login}")
    equal([verified[name] for name in ("partitions", "records_not_copied", "compacted_batches")], [8, 0, 0], f"the result of verify: {verified}")
    mirror.stop()
    equal(end_offsets(world, cluster) ^ ends, {"bulk:0:500", "bulk:0:1000"}, "the changes at the source")
    original = contents(world, cluster)
    cluster.close()

    def check_copy():
        equal(list(differences(original, contents(world, node))), [], f"the differences between the source and {node.target}")
        equal(config_of(world, node, "bulk")["retention.ms"], "-1", "the retention that was the source's default")
        equal(config_of(world, node, "compacted")["cleanup.policy"], "compact", "the cleanup policy")
        equal([share_start_offset(world, node, group) for group in ("done", "behind")], [10, 42], "the start offsets of the share groups")

    check_copy()
    node.stop()
    equal(dump_log_errors(world.tools, node.data), [], "errors that kafka-dump-log found in the files")
    node.target = "kafka"
    node.start()
    check_copy()
    write(node, "jobs", ["next"])
    for protocol in ("classic", "consumer"):
        equal(read_as_member(node, protocol, "jobs", 1, protocol), [b"next"], f"the next record of the {protocol} group")
    equal(share_groups.deliveries(node, "jobs", "done", 1), ["1 next"], "the next record of the share group")
    write_transactions(node, "transactions")
    equal([value for _, value in committed(node, "transactions")], ["first", "second", "third"] * 2, "the committed records")


def test_failover_over_tls(world):
    """The source is killed in a transaction. When it is back, the copy discards its own records and follows it again."""
    authority = Authority(world.directory / "certificates")
    source = world.new_node(target="kafka", offsets_topic_num_partitions=1, transaction_state_log_num_partitions=1)
    secured = types.SimpleNamespace(bootstrap=f"127.0.0.1:{source.port + 3}")
    for key in ("listeners", "advertised.listeners"):
        source.properties[key] += f",SECURE://{secured.bootstrap}"
    source.properties["listener.security.protocol.map"] += ",SECURE:SASL_SSL"
    source.properties |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": authority.issue("localhost").both,
                          "sasl.enabled.mechanisms": "SCRAM-SHA-512", "listener.name.secure.scram-sha-512.sasl.jaas.config":
                          "org.apache.kafka.common.security.scram.ScramLoginModule required;"}
    source.start()
    tool(world, source, "kafka-configs", "--alter --user mirror --add-config SCRAM-SHA-512=[password=secret]")
    login = world.directory / "source.properties"
    login.write_text(f"security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location={authority.certificate}\n"
                     "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "
                     'required username="mirror" password="secret";\n')
    tool(world, source, "kafka-topics", "--create --topic orders")
    write(source, "orders", ["read", "unread"])
    read_as_member(source, "billing", "orders", 1)
    transactions = Transactions(source.bootstrap, "shop")
    transactions.begin("orders", "open")
    mirror = Mirror(world, secured, f"--source-config {login}")
    mirror.run("describe", "--wait")
    eventually(lambda: "billing" in str(as_json(world, "group list"))
               and [partition["committed"] for partition in as_json(world, "group describe billing")["partitions"]] == [1], "the group is mirrored")
    source.kill()

    mirror.run("stop", "--force --yes")
    write(world.node, "orders", ["here"])
    equal(read_as_member(world.node, "billing", "orders", 2), [b"unread", b"here"], "what the group reads after the failover")

    source.start()
    transactions.producer.commit_transaction(TIMEOUT)
    mirror.run("start", "--yes")
    eventually(lambda: mirror.partitions("orders")[0]["state"] == "FAILED", "the copy has diverged")
    mirror.run("recover", "--yes --no-save")
    eventually(lambda: [value for _, value in committed(world.node, "orders")] == ["read", "unread", "open"], "the copy is the source's again")
    equal(mirror.run("verify", f"--source-config {login}")["records_not_copied"], 0, "the records that are not copied")


def test_quota(world):
    """The mirror and `verify` share a quota, and Kafka's responses are empty for longer than the command's timeout."""
    source = start_kafka(world)
    tool(world, source, "kafka-topics", "--create --topic bulk")
    for _ in range(3):
        write_bulk(source)
    tool(world, source, "kafka-configs", "--alter --entity-type users --entity-default --add-config consumer_byte_rate=200000")
    mirror = Mirror(world, source)
    mirror.run("describe", "--wait")
    verified = mirror.run("verify", "--timeout 1s")
    equal((verified["equal_bytes"], verified["not_compared"]), (len(log_of(source, "bulk")), []), "the result of verify")


def test_idle_source(world):
    """A partition that leaves and returns during one fetch stays in Kafka's fetch session, so Kafka has no news of it."""
    source = start_kafka(world)
    tool(world, source, "kafka-topics", "--create --topic idle")
    world.node = world.start_node(replica_fetch_wait_max_ms=5000)
    mirror = Mirror(world, source)
    eventually(lambda: [partition["state"] for partition in mirror.partitions("idle")] == ["MIRRORING"], "the partition is copied")
    # A new broker setting, such as the balancer's throttle, makes each partition of a mirror begin again.
    tool(world, world.node, "kafka-configs", "--alter --entity-type brokers --entity-name 1 --add-config leader.replication.throttled.rate=1000000")
    mirror.run("stop", "--wait 30s")


# ---- Kafka 2.6


def test_zookeeper(world):
    """The source has no topic ids, and one topic has the message format of Kafka 0.10, without leader epochs."""
    source = OldKafka(world)
    source.create("codecs")
    source.create("transactions")
    source.create("legacy", {"message.format.version": "0.10.2"})
    write_transactions(source, "transactions")

    def write_more():
        write_codecs(source, "codecs")
        for codec in ("none", "gzip", "snappy", "lz4"):
            Librdkafka().produce(source.bootstrap, "legacy", [Record(b"%d" % n, codec.encode() * 50) for n in range(100)], codec=codec)

    write_more()
    equal(log_of(source, "legacy")[16], 1, "the magic of the first message")
    read_as_member(source, "readers", "legacy", 150)
    mirror = Mirror(world, source)
    mirror.run("describe", "--wait")
    source.restart()
    write_more()
    eventually(lambda: mirror.partitions("legacy")[0]["end_offset"] == 800, "the copy goes on after a restart of the source")
    equal(mirror.run("verify")["partitions"], 3, "the verified partitions")
    mirror.stop()

    for topic in ("codecs", "transactions", "legacy"):
        check(log_of(world.node, topic) == log_of(source, topic), f"the logs of {topic} differ")
        original = committed(source, topic)
        write(world.node, topic, ["new"])
        equal(committed(world.node, topic), [*original, (None, "new")], f"the records of {topic}")
    equal([partition["committed"] for partition in as_json(world, "group describe readers")["partitions"]], [150], "the group's offset")


@pytest.mark.parametrize("count", [50, 100, 200], ids=["shorter", "as-long", "longer"])
@pytest.mark.parametrize("meanwhile", ["running", "paused", "frozen"])
def test_topic_recreated(world, count, meanwhile):
    """Without topic ids, only the records tell the new topic from the old one. Both have the leader epoch 0.

    A frozen node keeps its connections, and never sees that the topic is missing.
    """
    source = OldKafka(world)
    source.create("orders")
    write(source, "orders", ["old"] * 100)
    mirror = Mirror(world, source)
    mirror.run("describe", "--wait")
    original = log_of(source, "orders")
    leave, come_back = {"running": (lambda: None, lambda: None), "paused": (lambda: mirror.run("pause"), lambda: mirror.run("resume")),
                        "frozen": (world.node.freeze, world.node.thaw)}[meanwhile]
    leave()
    if meanwhile == "frozen":
        time.sleep(1)  # its last fetch no longer waits at the source
    source.delete("orders")
    source.create("orders")
    for _ in range(count // 50):  # a batch begins where the copy ends
        write(source, "orders", ["new"] * 50)
    come_back()
    if (meanwhile, count) == ("frozen", 100):
        write(source, "orders", ["new"])  # until then, the source's responses are those for the old topic

    def await_failure():
        eventually(lambda: log_of(world.node, "orders") != original or mirror.partitions("orders")[0]["state"] == "FAILED", "the copy has failed")
        check(log_of(world.node, "orders") == original, "the copy has changed")

    await_failure()
    world.node.stop()
    world.node.start()
    await_failure()
    equal(committed(world.node, "orders"), [(None, "old")] * 100, "the records of the failed copy")
