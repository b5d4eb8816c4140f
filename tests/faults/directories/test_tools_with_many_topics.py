"""The doctor, the console and the command line in a cluster with more topics than they examine one by one."""
import json
import time

import pytest

from tests.harness import many_topics, raw
from tests.harness.checks import check, equal, eventually
from tests.harness.command import as_json, moldau, run
from tests.harness.console import call_api, log_in, ok

pytestmark = pytest.mark.moldau_only("Apache Kafka has no sleeping partitions")

HAS_PROBLEMS = 10  # the exit code of the doctor
TOPICS = many_topics.names(10_500)
PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret" user_ann="secret" user_bob="secret";'


def fill(node):
    equal(many_topics.create(node.port, TOPICS), {}, "the refusals")
    many_topics.wait_until_usable([node.port], TOPICS)


def test_the_doctor_examines_what_is_in_use_and_wakes_nothing_else(world):
    node = world.node = world.start_node(moldau_partition_sleep_ms=200)
    fill(node)
    equal(many_topics.produce(node.port, TOPICS[:50], raw.batch(timestamp=int(time.time() * 1000))), {}, "errors")
    moldau(world, f"group seek stalled --topic {TOPICS[0]} --to-earliest")
    eventually(lambda: node.metric("moldau_sleeping_partitions") == len(TOPICS), "all topics sleep")
    wakeups = node.metric("moldau_partition_wakeups_total")

    time.sleep(2.5)  # until the records are older than the window
    report = as_json(world, "doctor --since 1s", code=HAS_PROBLEMS)  # for that window, the group is late
    equal(report["idle_topics"], len(TOPICS) - 1, "the topics that were left out")
    equal(report["not_examined"], [], "what could not be examined")
    equal(as_json(world, "transaction find-hanging"), [], "the hanging transactions")
    check(node.metric("moldau_partition_wakeups_total") - wakeups < 5, "the tools have woken idle topics")
    equal(len(as_json(world, "topic list")), len(TOPICS), "the number of topics")
    moldau(world, "cluster status")
    eventually(lambda: node.metric("moldau_sleeping_partitions") == len(TOPICS), "all topics sleep")
    equal(as_json(world, "doctor")["idle_topics"], len(TOPICS) - 50, "the topics without a record in the window")


def test_the_doctor_leaves_out_no_topic_that_lacks_a_replica(world):
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    cluster.start()
    world.node = cluster.brokers[0]
    equal(many_topics.create(world.node.port, TOPICS, 3), {}, "the refusals")
    cluster.brokers[1].stop()
    report = json.loads(run(f"-b {world.node.bootstrap} --json doctor", code=HAS_PROBLEMS).stdout)
    equal((report["idle_topics"], report["examined"]["topics"]), (0, len(TOPICS)), "the topics that were left out, and examined")


def test_the_console_shows_each_user_only_their_topics(world):
    port = (node := world.new_node()).port
    node.properties |= {"listeners": f"{node.properties['listeners']},USERS://127.0.0.1:{port + 3}",
                        "advertised.listeners": f"{node.properties['advertised.listeners']},USERS://127.0.0.1:{port + 3}",
                        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
                        "sasl.enabled.mechanisms": "PLAIN", "listener.name.users.plain.sasl.jaas.config": PLAIN,
                        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                        "super.users": "User:admin;User:ANONYMOUS"}
    node.start()
    world.node = node
    fill(node)
    moldau(world, "acl add ann describe --topic device-000001 --prefix")
    moldau(world, "acl add bob describe --topic '*'")
    moldau(world, f"acl add bob describe --topic {TOPICS[0]} --deny")
    for user, topics in ("admin", TOPICS), ("ann", TOPICS[10:20]), ("bob", TOPICS[1:]):
        session = log_in(world, user)
        page = ok(call_api(world, "list/topics?limit=3", headers=session))
        equal((page["total"], [item["topic"] for item in page["items"]]), (len(topics), topics[:3]), f"the list of {user}")
        equal(ok(call_api(world, "summary", headers=session))["user"]["topics"], len(topics), f"the summary of {user}")
