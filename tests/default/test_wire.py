#!/usr/bin/env python3
"""Sends the raw frames of wire.jsonl to a running node, each on a new connection, and compares the responses with Apache Kafka's.

Kafka's own classes decode the responses to JSON. Values that differ between nodes, such as ids and ports, are ignored. Skips and counts APIs that the
node does not offer, and the cases in `left_out`. Ends with `wire: N passed, N failed, N skipped`.
"""
import argparse
import json
import pathlib
import re
import shutil
import socket
import struct
import sys
import tarfile
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import runner  # noqa: E402

HERE = pathlib.Path(__file__).resolve().parent
PACKED = HERE.parent / "vectors" / "kafka-4.4.0.tar.xz"
FIRST_TIMESTAMP = 1_750_000_000_000
SILENCE_SECONDS = 1.5
API_VERSIONS = 18


def uuid_hex(text):
    import base64
    return base64.urlsafe_b64decode(text + "==").hex()


def prepare(node, tools):
    """Creates the data of the node that recorded the vectors: topic t with two partitions and three records, a group offset, and a transactional id.
    Returns the topic's id."""
    from confluent_kafka import Consumer, Producer, TopicPartition
    from harness.clients import Java, Record
    tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, "--create", "--topic", "t", "--partitions", "2", "--config", "retention.ms=-1").ok()
    said = tools.run("kafka-topics", "--bootstrap-server", node.bootstrap, "--describe", "--topic", "t").ok()
    for i in range(3):
        Java(tools).produce(node.bootstrap, "t", [Record(b"k%d" % i, b"v%d" % i, partition=0, timestamp=FIRST_TIMESTAMP + i)], idempotent=True)
        if i == 0:  # the second producer id
            Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "warm-up"}).init_transactions(30)
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "warm-up"})
    consumer.commit(offsets=[TopicPartition("t", 0, 1)], asynchronous=False)
    consumer.close()
    return said.split("TopicId:")[1].split()[0]


def ask(port, frame):
    """Sends a frame. Returns (response without its size, None) or (None, "silence" or "closed")."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=5) as s:
            s.sendall(frame)
            s.settimeout(SILENCE_SECONDS)
            head = received(s, 4)
            s.settimeout(10)
            return received(s, struct.unpack(">i", head)[0]), None
    except TimeoutError:
        return None, "silence"
    except (ConnectionError, BrokenPipeError):
        return None, "closed"


def received(s, count):
    data = b""
    while len(data) < count:
        more = s.recv(count - len(data))
        if not more:
            raise ConnectionError
        data += more
    return data


def offered_apis(port):
    answer, _ = ask(port, struct.pack(">ihhih", 10, API_VERSIONS, 0, 1, -1))
    if answer is None:
        return set()
    count = struct.unpack(">i", answer[6:10])[0]
    return {struct.unpack(">h", answer[10 + 6 * i:12 + 6 * i])[0] for i in range(count)}


def cluster_id(node):
    return re.search(r"^cluster.id=(.+)$", (node.data / "meta.properties").read_text(), re.M)[1]


def comparable(value, offered):
    """Removes everything from a response that may differ between nodes. That includes records, because they contain producer ids; the interop suite
    compares them."""
    if isinstance(value, list):
        return [comparable(v, offered) for v in value
                if not (isinstance(v, dict) and (str(v.get("name", v.get("resourceName", ""))).startswith("__") or
                                                 v.keys() >= {"apiKey", "minVersion"} and v["apiKey"] not in offered))]
    if isinstance(value, dict):
        volatile = {"supportedFeatures", "finalizedFeatures", "finalizedFeaturesEpoch", "incarnationId", "logAppendTimeMs", "clusterId",
                    "totalBytes", "usableBytes", "records"}
        if "recordErrors" in value:  # a refused batch: Moldau's message is more detailed
            volatile.add("errorMessage")
        return {k: comparable(v, offered) for k, v in value.items() if k not in volatile}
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


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--target", choices=("moldau", "kafka"), default="moldau")
    parser.add_argument("--port", type=int, default=30300)
    parser.add_argument("--shards", type=int)
    parser.add_argument("--keep", action="store_true", help="keep the node's folder")
    parser.add_argument("patterns", nargs="*")
    given = parser.parse_args()
    runner.use_client_environment()
    from harness.node import Node
    from harness.tools import Tools

    with tarfile.open(PACKED) as packed:
        lines = packed.extractfile("wire.jsonl").read().decode().splitlines()
    fixture, cases = json.loads(lines[0]), [json.loads(line) for line in lines[1:]]
    left_out = [re.compile(p) for p in (HERE / "left_out").read_text().splitlines() if p and not p.startswith("#")]
    folder = tempfile.mkdtemp(prefix="moldau-wire-")
    properties = {"offsets.topic.num.partitions": "2", "transaction.state.log.num.partitions": "2", "auto.create.topics.enable": "false"}
    node = Node(given.target, folder, given.port, properties, given.shards)
    tools = Tools()
    passed = failed = skipped = 0
    try:
        node.start()
        topic_id = prepare(node, tools)
        ports = {"broker": given.port, "controller": given.port + 1}
        offered = {name: offered_apis(port) for name, port in ports.items()}
        swaps = [(uuid_hex(topic_id), uuid_hex(fixture["topicId"]))]

        def exchange(case):
            sent = case["sent"].replace(swaps[0][1], swaps[0][0])
            return ask(ports[case["listener"]], bytes.fromhex(sent))

        def wanted(case):
            api = int(case["sent"][8:12], 16) if len(case["sent"]) >= 16 else -1
            known = case["case"].startswith(("frame-", "api-")) or api in offered[case["listener"]] or "not an API of this" in case["note"]
            names = (case["case"], f"{case['case']} on the {case['listener']}")
            return known and not any(p.search(name) for p in left_out for name in names) and not case.get("nodeDied") \
                and (not given.patterns or any(p in case["case"] for p in given.patterns))

        chosen = [c for c in cases if wanted(c)]
        skipped = len(cases) - len(chosen)
        answers = []
        for case in chosen:
            answers.append(exchange(case))
            if given.target == "moldau" and not node.running():
                raise AssertionError(f"{case['case']} ({case['note']}) crashed the node; its output:\n{node.said()}")
        to_decode = [(i, c) for i, c in enumerate(chosen) if answers[i][0] is not None and "json" in c]
        decoded = tools.run("DecodeAnswers", stdin="".join(
            f"{int(c['sent'][8:12], 16)} {c['responseVersion']} {answers[i][0].hex()}\n" for i, c in to_decode)).ok().splitlines()
        seen_json = {i: json.loads(text) for (i, _), text in zip(to_decode, decoded)}
        for i, case in enumerate(chosen):
            answer, end = answers[i]
            if "json" in case and answer is not None:
                text = json.dumps(seen_json[i]).replace(topic_id, fixture["topicId"]).replace(f": {given.port}", f": {fixture['brokerPort']}")
                text = text.replace(f": {given.port + 1}", f": {fixture['controllerPort']}")
                text = text.replace(folder, "<root>").replace(cluster_id(node), fixture["clusterId"])
                seen = comparable(json.loads(text), offered[case["listener"]])
                told = comparable(case["json"], offered[case["listener"]])
                seen = without_added_reasons(told, seen)
            else:
                seen, told = end or "an answer", case.get("end", "an answer")
            if seen == told:
                passed += 1
            else:
                failed += 1
                print(f"FAILED  {case['case']} ({case['note']}, {case['listener']})\n    wanted {runner.shortened(json.dumps(told), 600)}\n"
                      f"    seen   {runner.shortened(json.dumps(seen), 600)}")
    except Exception as error:
        failed += 1
        print(f"{type(error).__name__}: {error}")
    finally:
        node.kill()
        tools.close()
        if given.keep:
            print(f"the node's folder: {folder}")
        else:
            shutil.rmtree(folder)
    print(f"wire: {passed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
