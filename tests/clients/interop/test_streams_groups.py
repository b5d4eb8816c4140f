"""Streams groups (KIP-1071): heartbeat responses to Kafka Streams members, and the output of Kafka's tools."""
import json
import time

from tests.harness.checks import TIMEOUT, check, eventually

FIND_COORDINATOR, HEARTBEAT = 10, 88
EMPTY = dict.fromkeys(("instanceId", "rackId", "topology", "activeTasks", "standbyTasks", "warmupTasks", "processId", "userEndpoint",
                       "clientTags", "taskOffsets", "taskEndOffsets"))


def send(world, api, version, request):
    return json.loads(world.tools.run("SendRequests", world.bootstrap, stdin=f"{api} {version} {json.dumps(request)}\n").ok())


def internal_topic(name, **configs):
    return {"name": name, "partitions": 0, "replicationFactor": 0,
            "topicConfigs": [{"key": key.replace("_", "."), "value": value} for key, value in configs.items()]}


def subtopology(number, **fields):
    return {"subtopologyId": str(number), "sourceTopics": [], "sourceTopicRegex": [], "stateChangelogTopics": [],
            "repartitionSinkTopics": [], "repartitionSourceTopics": [], "copartitionGroups": [], **fields}


# Counts the words of the topic `lines`.
WORD_COUNT = {"epoch": 0, "subtopologies": [
    subtopology(0, sourceTopics=["lines-to-count"], repartitionSinkTopics=["count-repartition"]),
    subtopology(1, repartitionSourceTopics=[internal_topic("count-repartition", cleanup_policy="delete")],
                stateChangelogTopics=[internal_topic("count-changelog", cleanup_policy="compact")])]}


class Thread:
    """A simulated stream thread. It acknowledges task revocations immediately."""

    def __init__(self, world, name, group="counting"):
        self.world, self.name, self.group, self.epoch, self.tasks = world, name, group, 0, ([], [], [])

    def heartbeat(self, **fields):
        request = {**EMPTY, "groupId": self.group, "memberId": self.name, "memberEpoch": self.epoch, "endpointInformationEpoch": 0,
                   "rebalanceTimeoutMs": -1, "shutdownApplication": False,
                   **dict(zip(("activeTasks", "standbyTasks", "warmupTasks"), self.tasks))}
        if self.epoch == 0:
            request |= {"rebalanceTimeoutMs": 60000, "topology": WORD_COUNT, "processId": f"process of {self.name}", "clientTags": []}
        request |= fields
        response = send(self.world, HEARTBEAT, 1, request)
        if response["errorCode"] == 0:
            self.epoch = response["memberEpoch"]
            if response["activeTasks"] is not None:
                self.tasks = response["activeTasks"], response["standbyTasks"], response["warmupTasks"]
        return response


def await_stable(*threads):
    """Waits until all threads have their target assignment."""
    stable_rounds = 0
    deadline = time.monotonic() + TIMEOUT
    while stable_rounds < 3:
        check(time.monotonic() < deadline, "the group does not stabilize")
        responses = [thread.heartbeat() for thread in threads]
        changed = any(a["activeTasks"] is not None or a["status"] for a in responses)
        stable_rounds = 0 if changed else stable_rounds + 1
        time.sleep(0.4)


def test_task_assignment(world):
    """Task reassignment and tool output match Apache Kafka."""
    world.create("lines-to-count", 3)
    with world.transcript("streams_groups") as t:
        first, second = Thread(world, "one"), Thread(world, "two")
        send(world, FIND_COORDINATOR, 6, {"keyType": 0, "coordinatorKeys": ["counting"]})  # this creates __consumer_offsets
        eventually(lambda: first.heartbeat()["errorCode"] == 0, "the coordinator is available")
        await_stable(first)
        t.note(f"one alone has {json.dumps(first.tasks)}")
        t.run("kafka-topics", "--describe", "--topic", "count-.*", keep="PartitionCount")
        await_stable(first, second)
        t.note(f"with two, it has {json.dumps(first.tasks)}, and the other {json.dumps(second.tasks)}")
        for option in ("--state", "--members", "--offsets"):
            t.run("kafka-streams-groups", "--describe", "--group", "counting", option, ordered=False)
        t.run("kafka-streams-groups", "--list", "--state", ordered=False)
        t.run("kafka-groups", "--list", "--streams", ordered=False)
        t.run("kafka-streams-groups", "--delete", "--group", "counting", keep="Error|Deletion")
        t.note(json.dumps(second.heartbeat(memberEpoch=99), sort_keys=True))
        t.note(json.dumps(Thread(world, "three").heartbeat(topology={**WORD_COUNT, "epoch": 1}), sort_keys=True))
        t.note(json.dumps(second.heartbeat(memberEpoch=-1, activeTasks=None, standbyTasks=None, warmupTasks=None), sort_keys=True))
        await_stable(first)
        t.note(f"alone again, it has {json.dumps(first.tasks)}")
        first.heartbeat(memberEpoch=-1, activeTasks=None, standbyTasks=None, warmupTasks=None)
        t.run("kafka-streams-groups", "--delete", "--group", "counting", keep="Error|Deletion")
        t.run("kafka-streams-groups", "--list")
