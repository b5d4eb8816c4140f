"""The brokers' own traffic needs only ClusterAction, has no quota, and replays a journal once."""
import pathlib

import pytest

from tests.harness import messages, raw, schedules, tiering
from tests.harness.checks import check, equal, eventually, settle
from tests.harness.cluster import replicas_on
from tests.harness.command import moldau
from tests.harness.records import write

pytestmark = pytest.mark.moldau_only("Apache Kafka has no schedule topics, and its features need ACLs of their own")

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="secret" user_node="secret";'
REJECT = 3


@pytest.fixture
def shards():
    return 2


@pytest.fixture
def cluster(world):
    """The test and the controller are super users. Between brokers, the user is `node`, which has ClusterAction, is denied
    everything else, and has a quota of a few bytes.
    """
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=3)
    world.store = tiering.directory_store(world.directory / "store")
    for node in (cluster.controller, *cluster.brokers):
        node.properties |= {"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS", **tiering.settings("moldau", world.store, 3)}
    for broker in cluster.brokers:
        broker.properties["listeners"] += f",NODES://127.0.0.1:{broker.port + 3}"
        broker.properties |= {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,NODES:SASL_PLAINTEXT",
                              "inter.broker.listener.name": "NODES", "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
                              "listener.name.nodes.plain.sasl.jaas.config": LOGIN, "share.coordinator.state.topic.num.partitions": "1"}
    cluster.start()
    for command in ("acl add node ClusterAction --cluster", "acl add node all --deny --topic '*'",
                    "quota set --user node consumer_byte_rate=10 producer_byte_rate=10"):
        moldau(cluster, command)
    return cluster


def reject_first_record(broker, group, topic):
    topic_id = messages.call(broker.port, "Metadata", 12, {"topics": [{"name": topic}]})["topics"][0]["topicId"]
    with raw.Connection(broker.port) as connection:
        def fetch(epoch, *acknowledgements):
            connection.send(messages.encode_request("ShareFetch", 1, {
                "groupId": group, "memberId": "worker", "shareSessionEpoch": epoch, "maxRecords": 1, "batchSize": 1, "maxWaitMs": 100,
                "topics": [{"topicId": topic_id, "partitions": [{"acknowledgementBatches": list(acknowledgements)}]}]}))
            response = messages.decode_response("ShareFetch", 1, connection.receive())
            return any(partition.get("acquiredRecords") for each in response.get("responses", []) for partition in each["partitions"])

        eventually(lambda: fetch(0), "a record is acquired")
        fetch(1, {"firstOffset": 0, "lastOffset": 0, "acknowledgeTypes": [REJECT]})


def test_cluster_action_is_enough(world, cluster):
    """Each feature's target is led by another broker than its source."""
    first, on_first, on_second = cluster.broker(1), [[1, 2, 3]], [[2, 3, 1]]
    cluster.create_topic(schedules.TARGET, on_second, {"min.insync.replicas": "3"})
    cluster.create_topic(schedules.SCHEDULE, on_first, {"moldau.schedule.target": schedules.TARGET, "min.insync.replicas": "3"})
    for value in ("x" * 10_000, "second"):
        schedules.write(first, [schedules.record(value)], idempotent=False)
    schedules.await_values(first, ["x" * 10_000, "second"])

    cluster.create_topic("jobs", on_first)
    cluster.create_topic("dlq.jobs", on_second, {"errors.deadletterqueue.group.enable": "True"})  # as Python spells it
    moldau(cluster, "group alter workers --set share.auto.offset.reset=earliest --set errors.deadletterqueue.topic.name=dlq.jobs "
                    "--set 'errors.deadletterqueue.copy.record.enable= TRUE'")
    eventually(lambda: "TRUE" in str(messages.call(first.port, "DescribeConfigs", 4, {"resources": [
        {"resourceType": 32, "resourceName": "workers", "configurationKeys": ["errors.deadletterqueue.copy.record.enable"]}]})).upper(), "the group's config")
    write(first, "jobs", [b"poison"])
    reject_first_record(first, "workers", "jobs")
    schedules.await_values(first, ["poison"], "dlq.jobs")

    cluster.create_topic("archive", on_first, {"remote.storage.enable": "true", "segment.ms": "1", "local.retention.ms": "1"})

    def untiered_replicas():
        write(first, "archive", [b"x" * 10_000])
        return [broker for broker in cluster.brokers if 0 in tiering.local_segments(broker, "archive")]
    settle(untiered_replicas)
    for broker in cluster.brokers:
        equal(broker.metric("moldau_quota_pauses_total"), 0, f"the throttles of {broker}")

    first.stop()
    first.log_file.write_text("")
    first.start()
    check("locked out" not in first.output(1000) and "locked out" in cluster.broker(2).output(1000), "only a start before the ACL warns")


def test_claim_to_be_a_node_needs_the_listener_and_cluster_action(world):
    node = world.node = world.new_node(authorizer_class_name=AUTHORIZER, super_users="User:nobody", allow_everyone_if_no_acl_found="true")
    for key in ("listeners", "advertised.listeners"):
        node.properties[key] += f",CLIENTS://127.0.0.1:{node.port + 3}"
    node.properties["listener.security.protocol.map"] += ",CLIENTS:PLAINTEXT"
    node.start()
    world.create("secret")
    moldau(world, "acl add '*' all --deny --topic secret")

    def may_write(port, software):
        with raw.Connection(port) as connection:
            connection.send(messages.encode_request("ApiVersions", 3, {"clientSoftwareName": software, "clientSoftwareVersion": "1"}))
            connection.receive()
            connection.send(raw.produce_frame("secret", 0, raw.batch()))
            return raw.ProduceResponse(connection.receive()).error == 0

    check(not may_write(node.port, "moldau-node"), "it suffices that the cluster has no ACLs")
    moldau(world, "acl add ANONYMOUS ClusterAction --cluster")
    equal([may_write(node.port, "moldau-node"), may_write(node.port, "other"), may_write(node.port + 3, "moldau-node")], [True, False, False], "writes")


def test_failover_reads_the_journal_once(world, cluster):
    count, survivors = 120, cluster.brokers[:2]
    cluster.create_topic(schedules.TARGET, replicas_on(cluster.brokers, count))
    cluster.create_topic(schedules.SCHEDULE, [[3, 1 + p % 2, 2 - p % 2] for p in range(count)], {"moldau.schedule.target": schedules.TARGET})

    def deliver(brokers, total):
        schedules.write(brokers[0], [schedules.record("x", partition=p) for p in range(count)], idempotent=False)
        eventually(lambda: sum(broker.metric("moldau_schedule_delivered_records_total") for broker in brokers) == total, "the records are delivered")

    def read_bytes():
        return sum(int(pathlib.Path(f"/proc/{broker.process.pid}/io").read_text().split()[1]) for broker in survivors)

    for done in range(1, 31):
        deliver(cluster.brokers, done * count)
    journal_bytes = sum(path.stat().st_size for path in cluster.broker(1).data.glob(f"{schedules.JOURNAL}-*/*.log"))
    before = read_bytes()
    cluster.broker(3).stop()
    deliver(survivors, count)
    check(read_bytes() - before < 8 * journal_bytes, f"{read_bytes() - before} bytes were read for a journal of {journal_bytes}")
