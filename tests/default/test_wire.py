"""Sends the raw frames of the golden vectors to a node, each on a new connection, and compares the responses with
Apache Kafka's.

The frames form one conversation: earlier requests affect later responses. tests/data/wire_skipped lists the
skipped frames and the reasons.
"""
import base64
import contextlib
import json
import re
import struct
import subprocess

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.harness import messages, raw
from tests.harness.checks import TIMEOUT, check, equal, shortened
from tests.harness.node import BUILD, DATA
from tests.harness.records import commit
from tests.harness.requests import metadata_of

FIRST_TIMESTAMP = 1_750_000_000_000


def uuid_hex(text):
    return base64.urlsafe_b64decode(text + "==").hex()


def normalize(value):
    """Removes everything from a response that may differ between nodes. That includes records, because they contain
    producer ids; the interop suite compares the records instead.
    """
    if isinstance(value, list):
        return [normalize(v) for v in value
                if not (isinstance(v, dict) and str(v.get("name", v.get("resourceName", ""))).startswith("__"))]
    if isinstance(value, dict):
        volatile = {"supportedFeatures", "finalizedFeatures", "finalizedFeaturesEpoch", "incarnationId", "logAppendTimeMs", "clusterId",
                    "totalBytes", "usableBytes", "records"}
        if "recordErrors" in value:  # a rejected batch: Moldau's message is more detailed
            volatile.add("errorMessage")
        return {k: normalize(v) for k, v in value.items() if k not in volatile}
    if isinstance(value, str):
        return re.sub(r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}", "UUID", value)
    return value


def without_extra_error_messages(expected, actual):
    """Removes error messages from the actual response where Apache Kafka sends none. Moldau may add detail."""
    if isinstance(expected, dict) and isinstance(actual, dict):
        return {k: None if k == "errorMessage" and expected.get(k, "") is None else without_extra_error_messages(expected.get(k), v) for k, v in actual.items()}
    if isinstance(expected, list) and isinstance(actual, list) and len(expected) == len(actual):
        return [without_extra_error_messages(t, s) for t, s in zip(expected, actual)]
    return actual


def prepare(world):
    """Recreates the state of the node that recorded the vectors: topic t with two partitions and three records, a
    committed offset, and a transactional id. Returns the topic id.
    """
    world.create("t", 2, retention_ms=-1)
    for i in range(3):
        producer = Producer({"bootstrap.servers": world.bootstrap, "enable.idempotence": True})
        producer.produce("t", b"v%d" % i, b"k%d" % i, partition=0, timestamp=FIRST_TIMESTAMP + i)
        equal(producer.flush(TIMEOUT), 0, "unacknowledged records")
        if i == 0:  # allocate the second producer id to this producer, as on the recorded node
            Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "warm-up"}).init_transactions(TIMEOUT)
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "warm-up"})
    commit(consumer, [TopicPartition("t", 0, 1)])
    consumer.close()
    return re.search(r"topic_id: (\S+)", (world.node.data / "t-0" / "partition.metadata").read_text())[1]


def conversation():
    """Returns the description of the node that recorded the vectors, and the frames to send."""
    recorder, *frames = map(json.loads, (BUILD / "vectors" / "wire.jsonl").read_text().splitlines())
    skipped = re.compile("|".join(p for p in (DATA / "wire_skipped").read_text().splitlines() if p and not p.startswith("#")))
    return recorder, [frame for frame in frames if not frame.get("nodeDied")
                      and not any(map(skipped.search, (frame["case"], f"{frame['case']} on the {frame['listener']}")))]


def outcome(connection, seconds):
    """Returns the response, "closed", or "silence" if nothing happens for `seconds`."""
    connection.socket.settimeout(seconds)
    try:
        return connection.receive() or "closed"
    except TimeoutError:
        return "silence"


def exchange(world, frames, substitute):
    """Returns the outcome of each frame. Connections that expect no response stay open until all other frames are
    done.
    """
    outcomes, silent = [], {}
    for frame in frames:
        connection = world.enter_context(raw.Connection(world.node.port + (frame["listener"] == "controller")))
        with contextlib.suppress(ConnectionError):
            connection.send(bytes.fromhex(substitute(frame["sent"])))
        if frame.get("end") == "silence" and frame["case"].startswith("produce-"):
            # With acks=0, send a second request. If its response arrives first, the Produce got no response and its
            # record has been appended.
            connection.send(raw.request(raw.API_VERSIONS, 0, correlation=-7))
            response = outcome(connection, TIMEOUT)
            outcomes.append("silence" if response[:4] == struct.pack(">i", -7) else response)
        elif frame.get("end") == "silence":
            silent[len(outcomes)] = connection
            outcomes.append(None)
        else:
            outcomes.append(outcome(connection, TIMEOUT))
            connection.close()
        check(world.node.running(), f"{frame['case']} ({frame['note']}) crashed the node")
    for index, connection in silent.items():
        outcomes[index] = outcome(connection, 0.05)
    return outcomes


def decoded(frames, outcomes):
    """Yields each outcome as JSON, with responses decoded."""
    responses = [(frame, response) for frame, response in zip(frames, outcomes) if isinstance(response, bytes) and "json" in frame]
    lines = "".join(f"{int(frame['sent'][8:12], 16)} {frame['responseVersion']} {response.hex()}\n" for frame, response in responses)
    texts = iter(subprocess.run([BUILD / "tests" / "decode_responses"], input=lines, stdout=subprocess.PIPE, text=True,
                                check=True).stdout.splitlines())
    for frame, each in zip(frames, outcomes):
        yield json.dumps(each) if isinstance(each, str) else next(texts) if "json" in frame else '"a response"'


@pytest.mark.parametrize("shards", [1, 4])
def test_conversation(world):
    """Every version of every API, and malformed frames, get the same response as from Apache Kafka."""
    node = world.node = world.start_node(offsets_topic_num_partitions=2, transaction_state_log_num_partitions=2,
                                         auto_create_topics_enable="false")
    recorder, frames = conversation()
    topic_id = prepare(world)
    outcomes = exchange(world, frames, lambda sent: sent.replace(uuid_hex(recorder["topicId"]), uuid_hex(topic_id)))
    as_recorded = {topic_id: recorder["topicId"], f":{node.port}": f":{recorder['brokerPort']}",
                   f":{node.port + 1}": f":{recorder['controllerPort']}", str(node.directory): "<root>",
                   metadata_of(node.port).cluster_id: recorder["clusterId"]}
    local_values = re.compile("|".join(f"{re.escape(text)}(?!\\d)" for text in as_recorded))
    differences = []
    for frame, text in zip(frames, decoded(frames, outcomes)):
        expected = normalize(frame.get("json", frame.get("end", "a response")))
        actual = without_extra_error_messages(expected, normalize(json.loads(local_values.sub(lambda found: as_recorded[found[0]], text))))
        if actual != expected:
            differences.append(f"{frame['case']} ({frame['note']}, {frame['listener']})\n"
                               f"  expected {shortened(json.dumps(expected), 600)}\n  actual   {shortened(json.dumps(actual), 600)}")
    check(len(frames) > 600 and not differences, f"{len(differences)} of {len(frames)} frames differ:\n" + "\n".join(differences[:20]))


def test_malformed_share_coordinator_key(world):
    """The key is GROUP:TOPIC_ID:PARTITION. kcl sends a bare group id, and retries for half a minute unless that is rejected."""
    response = messages.call(world.node.port, "FindCoordinator", 6, {"keyType": 2, "coordinatorKeys": ["workers", "workers:x:0"]})
    equal([each.get("errorCode") for each in response["coordinators"]], ["INVALID_REQUEST"] * 2, "the errors")
