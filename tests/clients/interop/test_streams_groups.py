"""Streams groups (KIP-1071): what the members of a Kafka Streams application are told, and what Kafka's tools say of them."""
import json
import time

from tests.harness.checks import TIMEOUT, check, eventually

FIND_COORDINATOR, HEARTBEAT = 10, 88
EMPTY = dict.fromkeys(("instanceId", "rackId", "topology", "activeTasks", "standbyTasks", "warmupTasks", "processId", "userEndpoint",
                       "clientTags", "taskOffsets", "taskEndOffsets"))


def ask(world, api, version, request):
    return json.loads(world.tools.run("SendRequests", world.bootstrap, stdin=f"{api} {version} {json.dumps(request)}\n").ok())


def own_topic(name, **configs):
    return {"name": name, "partitions": 0, "replicationFactor": 0,
            "topicConfigs": [{"key": key.replace("_", "."), "value": value} for key, value in configs.items()]}


def subtopology(number, **fields):
    return {"subtopologyId": str(number), "sourceTopics": [], "sourceTopicRegex": [], "stateChangelogTopics": [],
            "repartitionSinkTopics": [], "repartitionSourceTopics": [], "copartitionGroups": [], **fields}


# Counts the words of the topic `lines`.
WORD_COUNT = {"epoch": 0, "subtopologies": [
    subtopology(0, sourceTopics=["lines-to-count"], repartitionSinkTopics=["count-repartition"]),
    subtopology(1, repartitionSourceTopics=[own_topic("count-repartition", cleanup_policy="delete")],
                stateChangelogTopics=[own_topic("count-changelog", cleanup_policy="compact")])]}


class Thread:
    """A thread of the application. It says at once that it has given up the tasks that it must give up."""

    def __init__(self, world, name, group="counting"):
        self.world, self.name, self.group, self.epoch, self.tasks = world, name, group, 0, ([], [], [])

    def beat(self, **fields):
        request = {**EMPTY, "groupId": self.group, "memberId": self.name, "memberEpoch": self.epoch, "endpointInformationEpoch": 0,
                   "rebalanceTimeoutMs": -1, "shutdownApplication": False,
                   **dict(zip(("activeTasks", "standbyTasks", "warmupTasks"), self.tasks))}
        if self.epoch == 0:
            request |= {"rebalanceTimeoutMs": 60000, "topology": WORD_COUNT, "processId": f"process of {self.name}", "clientTags": []}
        request |= fields
        answer = ask(self.world, HEARTBEAT, 1, request)
        if answer["errorCode"] == 0:
            self.epoch = answer["memberEpoch"]
            if answer["activeTasks"] is not None:
                self.tasks = answer["activeTasks"], answer["standbyTasks"], answer["warmupTasks"]
        return answer


def settle(*threads):
    """Waits until all of them have what they are to have."""
    calm = 0
    deadline = time.monotonic() + TIMEOUT
    while calm < 3:
        check(time.monotonic() < deadline, "the group does not settle")
        answers = [thread.beat() for thread in threads]
        changed = any(a["activeTasks"] is not None or a["status"] for a in answers)
        calm = 0 if changed else calm + 1
        time.sleep(0.4)


def test_story(world):
    """Tasks move from member to member, and the tools show them, as with Apache Kafka."""
    world.create("lines-to-count", 3)
    with world.transcript("streams_groups") as t:
        first, second = Thread(world, "one"), Thread(world, "two")
        ask(world, FIND_COORDINATOR, 6, {"keyType": 0, "coordinatorKeys": ["counting"]})  # which creates __consumer_offsets
        eventually(lambda: first.beat()["errorCode"] == 0, "the coordinator is there")
        settle(first)
        t.note(f"one alone has {json.dumps(first.tasks)}")
        t.run("kafka-topics", "--describe", "--topic", "count-.*", keep="PartitionCount")
        settle(first, second)
        t.note(f"with two, it has {json.dumps(first.tasks)}, and the other {json.dumps(second.tasks)}")
        for option in ("--state", "--members", "--offsets"):
            t.run("kafka-streams-groups", "--describe", "--group", "counting", option, ordered=False)
        t.run("kafka-streams-groups", "--list", "--state", ordered=False)
        t.run("kafka-groups", "--list", "--streams", ordered=False)
        t.run("kafka-streams-groups", "--delete", "--group", "counting", keep="Error|Deletion")
        t.note(json.dumps(second.beat(memberEpoch=99), sort_keys=True))
        t.note(json.dumps(Thread(world, "three").beat(topology={**WORD_COUNT, "epoch": 1}), sort_keys=True))
        t.note(json.dumps(second.beat(memberEpoch=-1, activeTasks=None, standbyTasks=None, warmupTasks=None), sort_keys=True))
        settle(first)
        t.note(f"alone again, it has {json.dumps(first.tasks)}")
        first.beat(memberEpoch=-1, activeTasks=None, standbyTasks=None, warmupTasks=None)
        t.run("kafka-streams-groups", "--delete", "--group", "counting", keep="Error|Deletion")
        t.run("kafka-streams-groups", "--list")
