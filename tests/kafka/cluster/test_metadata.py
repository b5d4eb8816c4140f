"""The broker under test has the same metadata as its peers, and reaches the controller as they do."""
import re

from tests.harness.checks import check, equal, eventually
from tests.harness.requests import create_topic, decoded

NONE, TOPIC_ALREADY_EXISTS = 0, 36

# API key, version and body for: all topics; all brokers, including fenced brokers; the first 2000 partitions.
REQUESTS = {"Metadata": (3, 12, b"\0\0\0\0"), "DescribeCluster": (60, 2, b"\0\1\1\0"),
            "DescribeTopicPartitions": (75, 0, b"\1\0\0\7\xd0\xff\0")}


def normalized(response):
    """Normalizes a response: sorts brokers and topics, and drops controllerId, for which a broker reports an
    arbitrary peer.
    """
    if isinstance(response, dict):
        return {key: normalized(value) for key, value in response.items() if key != "controllerId"}
    if isinstance(response, list) and response and isinstance(response[0], dict):
        return sorted(map(normalized, response), key=repr)
    return response


def check_views(cluster):
    """Fails unless the broker under test eventually describes the cluster as a peer does."""
    def view(broker):
        return {name: normalized(decoded(cluster.tools, broker.port, *request)) for name, request in REQUESTS.items()}

    try:
        eventually(lambda: view(cluster.broker_under_test) == view(cluster.peers[0]), "both brokers describe the cluster identically")
    except AssertionError:
        broker_under_test, peer = view(cluster.broker_under_test), view(cluster.peers[0])
        for name in REQUESTS:
            equal(broker_under_test[name], peer[name], name)
        raise


def test_registered(cluster):
    """The controller registers the broker, and a peer lists it."""
    output = cluster.tool("kafka-cluster", "list-endpoints", "--include-fenced-brokers", at=cluster.peers[0]).ok()
    check(re.search(rf"^{cluster.broker_under_test.number}\s+127\.0\.0\.1\s+{cluster.broker_under_test.port}\s", output, re.M), output)


def test_creates(cluster):
    """CreateTopics through the broker succeeds, or fails with the same errors as through its peers."""
    broker_under_test, peer = cluster.broker_under_test, cluster.peers[0]
    response = create_topic(broker_under_test.port, "made-by-guest", 3, 2, {"retention.ms": "86400000"})
    equal(response, (NONE, ""), "the response")
    eventually(lambda: len(cluster.metadata(peer).topics.get("made-by-guest", {})) == 3, "the peer knows the topic")
    for invalid in (("made-by-guest",), ("many-replicas", 1, 9), ("no partitions", 0),
                    ("strange", 1, 1, {"retention.ms": "soon"}), ("strange", 1, 1, {"no.such.key": "1"})):
        equal(create_topic(broker_under_test.port, *invalid), create_topic(peer.port, *invalid), f"the response to {invalid}")
    check_views(cluster)


def test_controller_restarts(cluster):
    """The broker serves metadata while the controller is down, and reconnects afterward."""
    for number, end in enumerate((cluster.controller.kill, cluster.controller.stop)):
        before = cluster.metadata(cluster.broker_under_test).topics
        end()
        after = cluster.metadata(cluster.broker_under_test).topics
        equal({topic: after[topic] for topic in before}, before, "the topics without a controller")
        cluster.controller.start()
        topic, success_codes = f"after-restart-{number}", (NONE, TOPIC_ALREADY_EXISTS)  # the latter after a timed-out attempt
        eventually(lambda: create_topic(cluster.broker_under_test.port, topic, 2, 2)[0] in success_codes, "the broker has found the controller")
    check_views(cluster)


def test_restarts(cluster):
    """A restarted broker catches up on the metadata changes that it missed."""
    for number, end in enumerate((cluster.broker_under_test.stop, cluster.broker_under_test.kill)):
        end()
        cluster.create_topic(f"while-away-{number}", [[1, 2], [2, 1]])
        cluster.broker_under_test.start()
        check_views(cluster)
