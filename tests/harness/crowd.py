"""Creates many topics and groups quickly."""
import time

from tests.harness import messages, raw
from tests.harness.checks import equal, eventually


def chunks(items, size):
    return [items[i:i + size] for i in range(0, len(items), size)]


def create_topics(port, names):
    """Creates topics with one partition each, and waits until the node serves them."""
    def has_errors(chunk):
        query = [{"name": name, "partitions": [{"partitionIndex": 0, "timestamp": -1}]} for name in chunk]
        response = messages.call(port, "ListOffsets", 1, {"replicaId": -1, "topics": query})
        return any("errorCode" in topic["partitions"][0] for topic in response["topics"])

    for chunk in chunks(names, 200):
        topics = [{"name": name, "numPartitions": 1, "replicationFactor": 1} for name in chunk]
        response = messages.call(port, "CreateTopics", 4, {"topics": topics, "timeoutMs": 60_000})
        equal([topic for topic in response["topics"] if "errorCode" in topic], [], "topics that were not created")
        eventually(lambda: not has_errors(chunk), "the node serves the topics")


def produce(port, topic, records, partition=0, age_seconds=0):
    batch = raw.batch([raw.record(offset_delta=n) for n in range(records)], timestamp=int((time.time() - age_seconds) * 1000))
    equal(raw.produce(port, topic, batch, partition).error, 0, f"the Produce error for {topic}")


def commit_offsets(port, commits):
    """Commits each (group, topic, offset) in partition 0. The node must coordinate the groups."""
    def send(chunk):
        """Returns those that have failed."""
        with raw.Connection(port) as connection:
            for group, topic, offset in chunk:
                connection.send(messages.encode_request("OffsetCommit", 5, {
                    "groupId": group, "generationIdOrMemberEpoch": -1,
                    "topics": [{"name": topic, "partitions": [{"partitionIndex": 0, "committedOffset": offset}]}]}))
            return [commit for commit in chunk if connection.receive()[-2:] != b"\0\0"]

    def is_done():
        remaining[:] = send(remaining)
        return not remaining

    messages.call(port, "FindCoordinator", 1, {"key": "any"})  # creates __consumer_offsets
    for remaining in chunks(commits, 200):
        eventually(is_done, "the offsets are committed")
