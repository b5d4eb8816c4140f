"""Sends the raw frames of the golden vectors to a node, each on a new connection, and compares the responses with Apache Kafka's.

The frames are one conversation, in which earlier ones change what later ones get. tests/data/wire_left_out names those that
are not sent, and why.
"""
import base64
import contextlib
import json
import re
import struct
import subprocess

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.harness import raw
from tests.harness.checks import TIMEOUT, check, equal, shortened
from tests.harness.node import BUILD, DATA
from tests.harness.records import commit
from tests.harness.requests import metadata_of

FIRST_TIMESTAMP = 1_750_000_000_000


def uuid_hex(text):
    return base64.urlsafe_b64decode(text + "==").hex()


def comparable(value):
    """Removes everything from a response that may differ between nodes. That includes records, because they contain producer ids; the interop suite
    compares them."""
    if isinstance(value, list):
        return [comparable(v) for v in value
                if not (isinstance(v, dict) and str(v.get("name", v.get("resourceName", ""))).startswith("__"))]
    if isinstance(value, dict):
        volatile = {"supportedFeatures", "finalizedFeatures", "finalizedFeaturesEpoch", "incarnationId", "logAppendTimeMs", "clusterId",
                    "totalBytes", "usableBytes", "records"}
        if "recordErrors" in value:  # a refused batch: Moldau's message is more detailed
            volatile.add("errorMessage")
        return {k: comparable(v) for k, v in value.items() if k not in volatile}
    if isinstance(value, str):
        return re.sub(r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}", "UUID", value)
    return value


def without_added_reasons(told, seen):
    """Removes error messages from `seen` where Apache Kafka has none. Moldau may say more."""
    if isinstance(told, dict) and isinstance(seen, dict):
        return {k: None if k == "errorMessage" and told.get(k, "") is None else without_added_reasons(told.get(k), v) for k, v in seen.items()}
    if isinstance(told, list) and isinstance(seen, list) and len(told) == len(seen):
        return [without_added_reasons(t, s) for t, s in zip(told, seen)]
    return seen


def prepare(world):
    """Creates the data of the node that recorded the vectors: topic t with two partitions and three records, a group offset, and a
    transactional id. Returns the topic's id."""
    world.create("t", 2, retention_ms=-1)
    for i in range(3):
        producer = Producer({"bootstrap.servers": world.bootstrap, "enable.idempotence": True})
        producer.produce("t", b"v%d" % i, b"k%d" % i, partition=0, timestamp=FIRST_TIMESTAMP + i)
        equal(producer.flush(TIMEOUT), 0, "records without a response")
        if i == 0:  # the second producer id
            Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "warm-up"}).init_transactions(TIMEOUT)
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "warm-up"})
    commit(consumer, [TopicPartition("t", 0, 1)])
    consumer.close()
    return re.search(r"topic_id: (\S+)", (world.node.data / "t-0" / "partition.metadata").read_text())[1]


def conversation():
    """Returns the description of the node that recorded the vectors, and the frames to send."""
    recorder, *frames = map(json.loads, (BUILD / "vectors" / "wire.jsonl").read_text().splitlines())
    left_out = re.compile("|".join(p for p in (DATA / "wire_left_out").read_text().splitlines() if p and not p.startswith("#")))
    return recorder, [frame for frame in frames if not frame.get("nodeDied")
                      and not any(map(left_out.search, (frame["case"], f"{frame['case']} on the {frame['listener']}")))]


def outcome(connection, seconds):
    """Returns the response, "closed", or "silence" if nothing happens for `seconds`."""
    connection.socket.settimeout(seconds)
    try:
        return connection.answer() or "closed"
    except TimeoutError:
        return "silence"


def exchange(world, frames, in_place_of):
    """Returns the outcome of each frame. Connections that must stay silent are open until all others have theirs."""
    outcomes, silent = [], {}
    for frame in frames:
        connection = world.enter_context(raw.Connection(world.node.port + (frame["listener"] == "controller")))
        with contextlib.suppress(ConnectionError):
            connection.send(bytes.fromhex(in_place_of(frame["sent"])))
        if frame.get("end") == "silence" and frame["case"].startswith("produce-"):
            # With acks=0. The response to the next request shows that it had none, and that its record is appended.
            connection.send(raw.request(raw.API_VERSIONS, 0, correlation=-7))
            response = outcome(connection, TIMEOUT)
            outcomes.append("silence" if response[:4] == struct.pack(">i", -7) else response)
        elif frame.get("end") == "silence":
            silent[len(outcomes)] = connection
            outcomes.append(None)
        else:
            outcomes.append(outcome(connection, TIMEOUT))
            connection.close()
        check(world.node.running(), f"{frame['case']} ({frame['note']}) ended the node")
    for index, connection in silent.items():
        outcomes[index] = outcome(connection, 0.05)
    return outcomes


def decoded(frames, outcomes):
    """Yields the outcomes with the JSON text of each response in its place."""
    responses = [(frame, response) for frame, response in zip(frames, outcomes) if isinstance(response, bytes) and "json" in frame]
    lines = "".join(f"{int(frame['sent'][8:12], 16)} {frame['responseVersion']} {response.hex()}\n" for frame, response in responses)
    texts = iter(subprocess.run([BUILD / "tests" / "decode_responses"], input=lines, stdout=subprocess.PIPE, text=True,
                                check=True).stdout.splitlines())
    for frame, each in zip(frames, outcomes):
        yield json.dumps(each) if isinstance(each, str) else next(texts) if "json" in frame else '"a response"'


@pytest.mark.parametrize("shards", [1, 4])
def test_conversation(world):
    """Every version of every API, and malformed frames, get what they got from Apache Kafka."""
    node = world.node = world.start_node(offsets_topic_num_partitions=2, transaction_state_log_num_partitions=2,
                                         auto_create_topics_enable="false")
    recorder, frames = conversation()
    topic_id = prepare(world)
    outcomes = exchange(world, frames, lambda sent: sent.replace(uuid_hex(recorder["topicId"]), uuid_hex(topic_id)))
    as_recorded = {topic_id: recorder["topicId"], f":{node.port}": f":{recorder['brokerPort']}",
                   f":{node.port + 1}": f":{recorder['controllerPort']}", str(node.folder): "<root>",
                   metadata_of(node.port).cluster_id: recorder["clusterId"]}
    own = re.compile("|".join(f"{re.escape(text)}(?!\\d)" for text in as_recorded))
    differences = []
    for frame, text in zip(frames, decoded(frames, outcomes)):
        wanted = comparable(frame.get("json", frame.get("end", "a response")))
        seen = without_added_reasons(wanted, comparable(json.loads(own.sub(lambda found: as_recorded[found[0]], text))))
        if seen != wanted:
            differences.append(f"{frame['case']} ({frame['note']}, {frame['listener']})\n"
                               f"  wanted {shortened(json.dumps(wanted), 600)}\n  seen   {shortened(json.dumps(seen), 600)}")
    check(len(frames) > 600 and not differences, f"{len(differences)} of {len(frames)} frames differ:\n" + "\n".join(differences[:20]))
