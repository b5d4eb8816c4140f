"""The history behind the console's charts: it covers the cluster, and respects ACLs."""
import json
import urllib.request

import pytest

from tests.harness import crowd, messages
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Librdkafka, Record
from tests.harness.console import call_api, ok

pytestmark = pytest.mark.moldau_only("Apache Kafka has no HTTP port")

TOPIC, GROUP, CLUSTER, LITERAL, DESCRIBE, ALLOW = 2, 3, 4, 3, 8, 3


def latest(values):
    return values[-1] if values else None


def test_every_broker_has_the_history_of_the_whole_cluster(world):
    """Two of the brokers neither hold a topic nor coordinate the group."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    for broker in cluster.brokers:
        broker.properties["offsets.topic.num.partitions"] = "1"
    cluster.start()
    cluster.create_topic("orders", [[1], [2]])
    cluster.create_topic("clicks", [[3]])
    client = Librdkafka()
    client.produce(cluster.bootstrap, "orders", [Record(None, b"v", partition=n % 2) for n in range(10)])
    client.consume(cluster.bootstrap, "orders", 10, group="billing")
    client.produce(cluster.bootstrap, "orders", [Record(None, b"v", partition=n % 2) for n in range(7)])

    def get(broker, path):
        return json.loads(broker.http(f"/api/history{path}"))

    def shows_traffic(broker):
        crowd.produce(cluster.broker(3).port, "clicks", 5)
        return latest(get(broker, "/topics/clicks")["produced"]) and latest(get(broker, "")["produced"])

    for broker in cluster.brokers:
        eventually(lambda: shows_traffic(broker), f"broker {broker.number} shows the throughput")
        eventually(lambda: latest(get(broker, "")["lag"]) == latest(get(broker, "/groups/billing")["lag"]) == 7, f"broker {broker.number} shows the lag")
        equal([(line["group"], 7 in line["lag"]) for line in get(broker, "/topics/orders")["lags"]], [("billing", True)], "the topic's groups")
    leader = get(cluster.broker(3), "")
    check(leader["broker"] == 3 and any(leader["produce_ms"]["p99"]), f"the produce latency of broker 3: {leader}")


def test_fourth_broker_samples_only_once_it_is_used(world):
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=4)
    cluster.run([cluster.controller, *cluster.brokers[:3]])
    cluster.start()

    def sample_count(number):
        return len(json.loads(cluster.broker(number).http("/api/history"))["times"])

    before = sample_count(1)
    eventually(lambda: sample_count(1) >= before + 2, "the first broker samples")
    equal(sample_count(4), 0, "the samples of the fourth broker")
    eventually(lambda: sample_count(4), "the fourth broker samples")


def test_dead_broker_that_is_not_fenced_yet(world):
    """The other brokers still list groups, and a lag that cannot be measured is a gap and not zero."""
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=3)
    cluster.start()
    cluster.create_topic("orders", [[3]])
    cluster.ensure_healthy()
    cluster.controller.kill()  # it would fence the broker within milliseconds, whatever the session timeout
    cluster.broker(3).kill()
    world.node = cluster.broker(1)
    equal(ok(call_api(world, "list/groups"))["unanswered_brokers"], [3], "the missing brokers")
    history = eventually(lambda: (found := ok(call_api(world, "history")))["incomplete_times"] and found, "an incomplete sample")
    equal(history["lag"][history["times"].index(history["incomplete_times"][-1])], None, "the lag")


def test_lag_with_an_offline_partition(world):
    """The list does not present the other partitions' lag as the whole. The group's page shows those partitions."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    cluster.start()
    cluster.create_topic("orders", [[1], [3]])
    cluster.create_topic("__consumer_offsets", [[1, 2]])
    Librdkafka().produce(cluster.bootstrap, "orders", [Record(None, b"v", partition=n) for n in (0, 1)])
    Librdkafka().consume(cluster.bootstrap, "orders", 2, group="billing")
    cluster.broker(3).stop()
    world.node = cluster.broker(1)
    page = ok(call_api(world, "list/groups"))
    equal((page["items"][0]["lag"], page["has_unknown_lag"]), (None, True), "the lag in the list")
    eventually(lambda: [p["lag"] for p in call_api(world, "groups/billing")[1].get("partitions", [])] == [0, None], "the lag of each partition")


def test_acls(world):
    """The charts, the summary and the lists have only what the user may describe."""
    node = world.node = world.new_node(offsets_topic_num_partitions=1, super_users="User:ANONYMOUS", sasl_enabled_mechanisms="PLAIN",
                                       authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer")
    for key in ("listeners", "advertised.listeners"):
        node.properties[key] += f",USERS://127.0.0.1:{node.port + 3}"
    node.properties["listener.security.protocol.map"] += ",USERS:SASL_PLAINTEXT"
    node.properties["listener.name.users.plain.sasl.jaas.config"] = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="a";'
    node.start()

    def allow(resource_type, name):
        acl = {"resourceType": resource_type, "resourceName": name, "resourcePatternType": LITERAL, "principal": "User:alice", "host": "*",
               "operation": DESCRIBE, "permissionType": ALLOW}
        check("errorCode" not in messages.call(node.port, "CreateAcls", 1, {"creations": [acl]})["results"][0], "the ACL was not created")

    allow(TOPIC, "open")
    allow(GROUP, "mine")
    crowd.create_topics(node.port, ["open", "secret"])
    crowd.produce(node.port, "open", 3)
    crowd.produce(node.port, "secret", 50)
    crowd.commit_offsets(node.port, [(group, topic, 0) for group in ("mine", "hidden") for topic in ("open", "secret")])
    login = urllib.request.Request(f"http://127.0.0.1:{node.port + 2}/api/login", b'{"user": "alice", "password": "a"}', {"X-Moldau": "1"})
    with urllib.request.urlopen(login, timeout=TIMEOUT) as response:
        cookie = {"Cookie": response.headers["Set-Cookie"].split(";")[0]}

    def get(path):
        return ok(call_api(world, path, headers=cookie))

    def expect_nothing_hidden():
        equal(latest(get("history/groups/mine")["lag"]), 3, "the group's lag")
        equal([line["group"] for line in get("history/topics/open")["lags"]], ["mine"], "the topic's groups")
        for path in ("history/topics/secret", "history/groups/hidden"):
            equal(call_api(world, path, headers=cookie)[0], 409, path)
        topics = get("list/topics?internal=1")
        equal((topics["total"], [t["topic"] for t in topics["items"]], get("summary")["user"]["topics"]), (1, ["open"], 1), "the topics")
        equal(get("list/groups?topic=secret")["items"], [], "the groups of the hidden topic")

    eventually(lambda: latest(get("history")["lag"]) == 3, "the total is the lag of one group in one topic")
    check("produce_ms" not in get("history"), "the broker's latency is shown")
    equal([(g["group"], g["lag"]) for g in get("list/groups")["items"]], [("mine", 3)], "the groups")
    expect_nothing_hidden()
    allow(CLUSTER, "kafka-cluster")
    eventually(lambda: latest(get("history")["lag"]) == 106, "the total is that of the cluster")
    expect_nothing_hidden()
