"""The guest knows what its peers know, and reaches the controller as they do."""
import re

from tests.harness.checks import check, equal, eventually
from tests.harness.requests import create_topic, decoded

NONE, TOPIC_ALREADY_EXISTS = 0, 36

# API, version and body: all topics; all brokers, the fenced ones too; the first 2000 partitions of all topics.
QUESTIONS = {"Metadata": (3, 12, b"\0\0\0\0"), "DescribeCluster": (60, 2, b"\0\1\1\0"),
             "DescribeTopicPartitions": (75, 0, b"\1\0\0\7\xd0\xff\0")}


def arranged(answer):
    """Returns the answer without the order of brokers and topics, and without the controller, for which a broker names
    any of its peers."""
    if isinstance(answer, dict):
        return {key: arranged(value) for key, value in answer.items() if key != "controllerId"}
    if isinstance(answer, list) and answer and isinstance(answer[0], dict):
        return sorted(map(arranged, answer), key=repr)
    return answer


def check_views(cluster):
    """Fails unless the guest soon describes the cluster as a peer does."""
    def view(broker):
        return {name: arranged(decoded(cluster.tools, broker.port, *question)) for name, question in QUESTIONS.items()}

    try:
        eventually(lambda: view(cluster.guest) == view(cluster.peers[0]), "both brokers describe the cluster alike")
    except AssertionError:
        guest, peer = view(cluster.guest), view(cluster.peers[0])
        for name in QUESTIONS:
            equal(guest[name], peer[name], name)
        raise


def test_registered(cluster):
    """The controller registers the broker, and a peer lists it."""
    listed = cluster.tool("kafka-cluster", "list-endpoints", "--include-fenced-brokers", at=cluster.peers[0]).ok()
    check(re.search(rf"^{cluster.guest.number}\s+127\.0\.0\.1\s+{cluster.guest.port}\s", listed, re.M), listed)


def test_creates(cluster):
    """Topics are created through the broker, and refused for the reasons that its peers give."""
    guest, peer = cluster.guest, cluster.peers[0]
    answer = create_topic(guest.port, "made-by-guest", 3, 2, {"retention.ms": "86400000"})
    equal(answer, (NONE, ""), "the answer")
    eventually(lambda: len(cluster.look(peer).topics.get("made-by-guest", {})) == 3, "the peer knows the topic")
    for wrong in (("made-by-guest",), ("many-replicas", 1, 9), ("no partitions", 0),
                  ("strange", 1, 1, {"retention.ms": "soon"}), ("strange", 1, 1, {"no.such.key": "1"})):
        equal(create_topic(guest.port, *wrong), create_topic(peer.port, *wrong), f"the answer to {wrong}")
    check_views(cluster)


def test_controller_restarts(cluster):
    """The broker answers while the controller is down, and reaches it again afterwards."""
    for number, end in enumerate((cluster.controller.kill, cluster.controller.stop)):
        known = cluster.look(cluster.guest).topics
        end()
        answered = cluster.look(cluster.guest).topics
        equal({topic: answered[topic] for topic in known}, known, "the topics without a controller")
        cluster.controller.start()
        topic, done = f"after-restart-{number}", (NONE, TOPIC_ALREADY_EXISTS)  # after an attempt that timed out
        eventually(lambda: create_topic(cluster.guest.port, topic, 2, 2)[0] in done, "the broker has found the controller")
    check_views(cluster)


def test_restarts(cluster):
    """A restarted broker knows what happened meanwhile."""
    for number, end in enumerate((cluster.guest.stop, cluster.guest.kill)):
        end()
        cluster.create_topic(f"while-away-{number}", [[1, 2], [2, 1]])
        cluster.guest.start()
        check_views(cluster)
