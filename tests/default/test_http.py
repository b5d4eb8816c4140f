"""The HTTP port: health, readiness, and correct metrics in Prometheus's format."""
import re
import socket
import struct
import subprocess
import time
import urllib.error
import urllib.request

import pytest
from confluent_kafka import Consumer, TopicPartition

from tests.harness import raw
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record
from tests.harness.node import NodeFailed, moldau_binary
from tests.harness.records import commit

pytestmark = pytest.mark.moldau_only("Apache Kafka has no HTTP port")

LINE = re.compile(r'^([a-zA-Z_:][\w:]*)(?:\{((?:[a-zA-Z_]\w*="(?:[^"\\\n]|\\.)*",?)*)\})? (-?[\d.e+-]+|[+-]Inf|NaN)$')
LABEL = re.compile(r'([a-zA-Z_]\w*)="((?:[^"\\]|\\.)*)"')


def scrape(world):
    """Returns (name, labels) -> value. Raises an AssertionError if the text is not in Prometheus's format."""
    kinds, values, seen_families, current = {}, {}, set(), None
    for line in world.node.http("/metrics").splitlines():
        if line.startswith("# TYPE "):
            name, kind = line[7:].split(" ")
            check(name not in kinds, f"{name} has two TYPE lines")
            kinds[name] = kind
            continue
        if line.startswith("#"):
            check(re.match(r"# HELP [a-zA-Z_]\w* \S", line), f"a comment without HELP: {line}")
            continue
        match = LINE.match(line)
        check(match, f"not a sample: {line}")
        name, labels = match[1], tuple(sorted(LABEL.findall(match[2] or "")))
        family = re.sub(r"_(bucket|sum|count)$", "", name) if name not in kinds else name
        check(family in kinds, f"{name} has no TYPE")
        check(kinds[family] != "counter" or family.endswith("_total"), f"the counter {family} does not end in _total")
        if family != current:
            check(family not in seen_families, f"the samples of {family} are not adjacent")
            seen_families.add(family)
            current = family
        check((name, labels) not in values, f"duplicate sample: {line}")
        values[name, labels] = float(match[3])
    return values


def sample(values, name, **labels):
    found = [v for (n, sample_labels), v in values.items() if n == name and set(labels.items()) <= set(sample_labels)]
    check(len(found) == 1, f"{len(found)} samples of {name} {labels}")
    return found[0]


def test_port_in_use(world):
    """A node starts without its HTTP port only if nobody chose that port."""
    node = world.new_node()
    with socket.create_server(("127.0.0.1", node.port + 2)):
        with pytest.raises(NodeFailed, match=f"(?s)code 1 .*cannot listen on 127.0.0.1:{node.port + 2}.*moldau.http.listener"):
            node.start()
        equal(list(node.data.iterdir()), [], "the files of the failed startup")
        node.environment["MOLDAU_HTTP_LISTENER_IS_DEFAULT"] = "1"
        node.start()
        check("running without the console" in node.log_file.read_text(), "the node does not warn")


def test_health_readiness_and_error_statuses(world):
    """/health, /ready, and errors for everything else."""
    equal((world.node.http("/health"), world.node.http("/ready")), ("ok\n", "ready\n"), "health and readiness")
    output = world.node.log_file.read_text()
    check(output.index("metrics on http:") < output.index(": ready"), "the HTTP port was not open during startup")
    for method, path, expected in (("GET", "/nothing", 404), ("POST", "/metrics", 405), ("GET", "/" + "x" * 10_000, 431)):
        request = urllib.request.Request(f"http://127.0.0.1:{world.node.port + 2}{path}", method=method)
        try:
            status = urllib.request.urlopen(request, timeout=TIMEOUT).status
        except urllib.error.HTTPError as error:
            status = error.code
        equal(status, expected, f"{method} {path[:20]}")


def test_metrics(world):
    """Metrics count requests, bytes, records, sizes, groups and their lag."""
    world.create("measured-here", 2)
    before = scrape(world)
    an_hour_ago = int(time.time() * 1000) - 3600_000
    client = world.client("librdkafka")
    client.produce(world.bootstrap, "measured-here", [Record(b"k", b"v" * 100, partition=1, timestamp=an_hour_ago + i) for i in range(50)])
    client.produce(world.bootstrap, "measured-here", [Record(b"k", b"v", partition=1)])
    consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "measured-group"})
    commit(consumer, [TopicPartition("measured-here", 0, 0), TopicPartition("measured-here", 1, 20)])
    consumer.close()
    client.consume(world.bootstrap, "measured-here", 51)
    after = scrape(world)
    produces = ("moldau_requests_total", (("api", "Produce"),))
    check(after[produces] > before.get(produces, 0), "Produce was not counted")
    equal(sample(after, "moldau_request_latency_seconds_count", api="Fetch"), sample(after, "moldau_requests_total", api="Fetch"), "Fetch latency samples versus Fetch requests")
    check(("moldau_request_latency_seconds_bucket", (("api", "Fetch"), ("le", "+Inf"))) in after, "no +Inf bucket")
    partition_labels = {"topic": "measured-here", "partition": "1"}
    equal(sample(after, "moldau_partition_records_total", **partition_labels), 51, "records")
    size = sample(after, "moldau_log_size_bytes", **partition_labels)
    check(size > 5000, f"the log has {size} bytes")
    equal(sample(after, "moldau_partition_received_bytes_total", **partition_labels), size, "bytes received")
    equal(sample(after, "moldau_log_end_offset", **partition_labels), 51, "the end offset")
    group = {"group": "measured-group", "topic": "measured-here"}
    equal(sample(after, "moldau_group_lag_records", partition="1", **group), 31, "lag in records")
    lag = sample(after, "moldau_group_lag_seconds", partition="1", **group)
    check(0 < lag < time.time() - an_hour_ago / 1000 - 3599, f"lag in seconds, which counts from the arrival: {lag}")
    equal(sample(after, "moldau_group_lag_seconds", partition="0", **group), 0, "lag in seconds of an empty partition")
    equal(sample(after, "kafka_consumergroup_lag", consumergroup="measured-group", topic="measured-here", partition="1"), 31, "kafka_exporter lag")
    equal(sample(after, "kafka_consumergroup_lag_sum", consumergroup="measured-group", topic="measured-here"), 31, "kafka_exporter lag sum")
    equal(sample(after, "kafka_topic_partition_current_offset", **partition_labels), 51, "kafka_exporter end offset")
    equal(sample(after, "kafka_topic_partitions", topic="measured-here"), 2, "partition count")
    equal(sample(after, "kafka_brokers"), 1, "broker count")
    equal(sample(after, "kafka_server_brokertopicmetrics_messagesin_total", topic="measured-here"), 51, "record count under its JMX name")
    check(sample(after, "moldau_connections") >= 0 and sample(after, "process_resident_memory_bytes") > 1e6, "the connection or memory metric is implausible")
    check(any(name == "moldau_refused_total" for name, _ in after), "moldau_refused_total is missing")
    subprocess.run([moldau_binary(), "topic", "delete", "measured-here", "--yes", "-b", world.bootstrap], check=True)
    eventually(lambda: not any(("topic", "measured-here") in labels for _, labels in scrape(world)), "the topic's series are gone")


def test_delayed_fetch(world):
    """Bytes that a delayed fetch reads but does not send are not counted."""
    world.create("patient")
    partition_labels = {"topic": "patient", "partition": "0"}
    body = struct.pack(">iiiib", -1, TIMEOUT * 1000, 600, 1 << 20, 0) + struct.pack(">i", 1) + raw.string("patient") + struct.pack(">iiqi", 1, 0, 0, 1 << 20)
    with raw.Connection(world.node.port) as c:
        c.send(raw.request(1, 4, body))
        for _ in range(8):
            equal(raw.produce(world.node.port, "patient", raw.batch([raw.record(b"x" * 20)])).error, 0, "Produce error code")
            time.sleep(0.05)
        response = c.receive()
    stored = sample(scrape(world), "moldau_log_size_bytes", **partition_labels)
    sent = sample(scrape(world), "moldau_partition_sent_bytes_total", **partition_labels)
    check(600 <= sent <= stored and len(response) > sent, f"{sent} bytes were counted, the log has {stored}, the response {len(response)}")
