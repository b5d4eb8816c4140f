"""Collectors of logs and metrics: each gets some input, and must write it to a topic."""
import json
import signal
import socket
import struct
import time
import urllib.request

from tests.clients.ecosystem import install
from tests.clients.ecosystem.catalog import not_tried, program
from tests.clients.ecosystem.daemons import daemon
from tests.clients.ecosystem.outside import offsets
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Librdkafka
from tests.harness.records import committed_size, create_topics

LINES = [f"apple {number}" for number in range(20)]


def folder_with(world, file, text):
    """Returns a new folder with the configuration of a program."""
    folder = world.folder / file.partition(".")[0]
    folder.mkdir()
    (folder / file).write_text(text)
    return folder


def read(node, topic, count):
    """Waits for `count` records in a topic, and returns them."""
    records = Librdkafka().consume(node.bootstrap, topic, count)
    check(len(records) >= count, f"{topic} has {len(records)} records instead of {count}")
    return records


def log_lines(port):
    """Sends LINES to a collector of logs as syslog does, again until the program takes the first."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        try:
            connection = socket.create_connection(("127.0.0.1", port))
            break
        except OSError:
            check(time.monotonic() < deadline, f"nothing listens on port {port}")
            time.sleep(0.1)
    with connection:
        connection.sendall("".join(f"<13>Dec 24 12:00:00 shop basket: {line}\n" for line in LINES).encode())


@program("rsyslog", "8.2302", "collector", "writes log lines that it got over TCP", light=True)
def test_rsyslog(world):
    with world.start_node() as node:
        create_topics(node, "logs", partitions=3)
        folder = folder_with(world, "rsyslog.conf", f"""
            module(load="imtcp")
            module(load="omkafka")
            input(type="imtcp" address="127.0.0.1" port="{world.port + 10}")
            template(name="message" type="string" string="%programname%:%msg%")
            action(type="omkafka" broker="{node.bootstrap}" topic="logs" template="message")
            """)
        with daemon(folder, "/usr/sbin/rsyslogd", "-n", "-i", folder / "pid", "-f", folder / "rsyslog.conf"):
            log_lines(world.port + 10)
            records = read(node, "logs", len(LINES))
    equal([r.value.decode() for r in records], [f"basket: {line}" for line in LINES], "the records")
    equal({(r.partition, r.key) for r in records}, {(0, None)}, "their partitions and keys")
    return "writes only to partition 0, without keys, unless `partitions.auto=\"on\"` is set"


@program("syslog-ng", "3.38", "collector", "writes log lines that it got over TCP", light=True)
def test_syslog_ng(world):
    # Debian does not install it beside rsyslog.
    root = install.unpacked("syslog-ng-3.38", "syslog-ng-core", "syslog-ng-mod-rdkafka", "libivykis0", "libjson-c5",
                            "libnet1", "libpcre3", "libwrap0")
    with world.start_node() as node:
        create_topics(node, "logs", partitions=3)
        folder = folder_with(world, "syslog-ng.conf", f"""@version: 3.38
            source shop {{ network(ip("127.0.0.1") port({world.port + 10})); }};
            destination topic {{
              kafka-c(bootstrap-servers("{node.bootstrap}") topic("logs") message("$PROGRAM: $MSG"));
            }};
            log {{ source(shop); destination(topic); }};
            """)
        libraries = [*root.glob("lib/*-linux-gnu"), *root.glob("usr/lib/*-linux-gnu"), root / "usr/lib/syslog-ng"]
        with daemon(folder, "env", f"LD_LIBRARY_PATH={':'.join(map(str, libraries))}", root / "usr/sbin/syslog-ng",
                    "--foreground", "--no-caps", "--cfgfile", folder / "syslog-ng.conf",
                    "--persist-file", folder / "state", "--pidfile", folder / "pid", "--control", folder / "control",
                    "--module-path", root / "usr/lib/syslog-ng/3.38"):
            log_lines(world.port + 10)
            records = read(node, "logs", len(LINES))
    equal(sorted(r.value.decode() for r in records), sorted(f"basket: {line}" for line in LINES), "the records")
    equal({r.key for r in records}, {None}, "their keys")
    return "writes without keys"


@program("collectd", "5.12", "collector", "writes the machine's load", light=True)
def test_collectd(world):
    with world.start_node() as node:
        create_topics(node, "metrics", partitions=3)
        folder = folder_with(world, "collectd.conf", f"""
            Hostname "shop"
            Interval 0.2
            BaseDir "{world.folder}"
            LoadPlugin load
            LoadPlugin write_kafka
            <Plugin write_kafka>
              Property "metadata.broker.list" "{node.bootstrap}"
              <Topic "metrics">
                Format JSON
              </Topic>
            </Plugin>
            """)
        with daemon(folder, "/usr/sbin/collectd", "-f", "-C", folder / "collectd.conf", "-P", folder / "pid"):
            records = read(node, "metrics", 5)
    values = [json.loads(r.value)[0] for r in records]
    equal({(v["host"], v["plugin"], *v["dsnames"]) for v in values},
          {("shop", "load", "shortterm", "midterm", "longterm")}, "the records")
    equal(len({r.key for r in records}), len(records), "the number of different keys")
    return "uses a new random key for every value, so compaction removes nothing"


def netflow(octets):
    """Returns a packet of NetFlow 5 with one flow: 10.0.0.1:1234 sent this many bytes to 10.0.0.2:80 over TCP."""
    head = struct.pack(">HHIIIIBBH", 5, 1, 1000, int(time.time()), 0, 0, 0, 0, 0)
    addresses = socket.inet_aton("10.0.0.1") + socket.inet_aton("10.0.0.2") + bytes(4)
    rest = struct.pack(">HHIIIIHHBBBBHHBBH", 0, 0, 1, octets, 0, 1000, 1234, 80, 0, 0, 6, 0, 0, 0, 0, 0, 0)
    return head + addresses + rest


@program("pmacct", "1.7.7", "collector", "writes what it learns from a NetFlow packet", light=True)
def test_pmacct(world):
    with world.start_node() as node:
        create_topics(node, "flows", partitions=3)
        folder = folder_with(world, "nfacctd.conf", f"""
            nfacctd_ip: 127.0.0.1
            nfacctd_port: {world.port + 10}
            plugins: kafka
            aggregate: src_host, dst_host, dst_port
            kafka_broker_host: 127.0.0.1
            kafka_broker_port: {node.port}
            kafka_topic: flows
            kafka_refresh_time: 1
            """)
        with daemon(folder, "/usr/sbin/nfacctd", "-f", folder / "nfacctd.conf", stop=signal.SIGINT), \
                socket.socket(type=socket.SOCK_DGRAM) as sender:
            # UDP: nobody tells whether it listens yet.
            eventually(lambda: sender.sendto(netflow(4321), ("127.0.0.1", world.port + 10)) and committed_size(node, "flows"),
                       "pmacct has written a flow")
            record = read(node, "flows", 1)[0]
    flow = json.loads(record.value)
    equal((flow["ip_src"], flow["ip_dst"], flow["port_dst"], flow["bytes"] % 4321),
          ("10.0.0.1", "10.0.0.2", 80, 0), "the flow")
    equal(record.key, None, "the key")
    return "writes without keys"


TELEGRAF = "1.37.2"
TELEGRAF_PARTS = "custom,inputs.exec,inputs.kafka_consumer,outputs.file,outputs.kafka,parsers.influx,serializers.influx"


@program("Telegraf", TELEGRAF, "collector", "writes metrics, and reads them as a member of a group")
def test_telegraf(world):
    module = "github.com/influxdata/telegraf"
    telegraf = install.go_program(f"{module}/cmd/telegraf", module, f"v{TELEGRAF}", TELEGRAF_PARTS)
    agent = """
        [agent]
        interval = "200ms"
        flush_interval = "200ms"
        omit_hostname = true
        """
    with world.start_node() as node:
        create_topics(node, "weather", partitions=3)
        writer = folder_with(world, "writer.conf", f"""{agent}
            [[inputs.exec]]
            commands = ["echo weather,place=prague temperature=-3"]
            data_format = "influx"
            [[outputs.kafka]]
            brokers = ["{node.bootstrap}"]
            topic = "weather"
            """)
        reader = folder_with(world, "reader.conf", f"""{agent}
            [[inputs.kafka_consumer]]
            brokers = ["{node.bootstrap}"]
            topics = ["weather"]
            consumer_group = "telegraf"
            offset = "oldest"
            version = "2.8.0"
            data_format = "influx"
            [[outputs.file]]
            files = ["{world.folder}/metrics"]
            """)
        with daemon(writer, telegraf, "--config", writer / "writer.conf"):
            records = read(node, "weather", 5)
        with daemon(reader, telegraf, "--config", reader / "reader.conf"):
            metrics = world.folder / "metrics"
            eventually(lambda: metrics.exists() and metrics.read_text().count("\n") >= 5, "it has read the metrics")
        committed = offsets(node, "telegraf")
    wanted = {"weather,place=prague temperature=-3"}
    equal({r.value.decode().rpartition(" ")[0] for r in records}, wanted, "the records")
    equal({line.rpartition(" ")[0] for line in metrics.read_text().splitlines()}, wanted, "what it read")
    check(sum(committed.values()) >= 5, f"it committed only {committed}")
    equal({r.key for r in records}, {None}, "the keys")
    return ("its input needs `version = \"2.8.0\"`: by default it sends requests that Kafka 4 removed; "
            "writes without keys, unless `routing_tag` is set")


OTEL = "0.165.0"
OTEL_PARTS = """
dist: {{module: local/collector, name: collector, output_path: "{folder}", go: "{go}"}}
receivers:
  - gomod: go.opentelemetry.io/collector/receiver/otlpreceiver v{version}
  - gomod: github.com/open-telemetry/opentelemetry-collector-contrib/receiver/kafkareceiver v{version}
exporters:
  - gomod: github.com/open-telemetry/opentelemetry-collector-contrib/exporter/fileexporter v{version}
  - gomod: github.com/open-telemetry/opentelemetry-collector-contrib/exporter/kafkaexporter v{version}
providers:
  - gomod: go.opentelemetry.io/collector/confmap/provider/fileprovider v1.71.0
  - gomod: go.opentelemetry.io/collector/confmap/provider/envprovider v1.71.0
"""
OTEL_SETTINGS = """
receivers:
  otlp: {{protocols: {{http: {{endpoint: "127.0.0.1:{port}"}}}}}}
  kafka: {{brokers: ["{node}"], initial_offset: earliest, logs: {{topics: [logs], encoding: otlp_json}}}}
exporters:
  kafka: {{brokers: ["{node}"], logs: {{topic: logs, encoding: otlp_json}}}}
  file: {{path: "{file}", flush_interval: 100ms}}
service:
  telemetry: {{metrics: {{level: none}}}}
  pipelines:
    logs/write: {{receivers: [otlp], exporters: [kafka]}}
    logs/read: {{receivers: [kafka], exporters: [file]}}
"""


def otel_collector():
    """Builds the collector with those parts that the case needs, and returns its path."""
    module = "go.opentelemetry.io/collector/cmd/builder"
    builder = install.go_program(module, module, f"v{OTEL}")

    def build(folder):
        parts = folder / "parts.yaml"
        parts.write_text(OTEL_PARTS.format(folder=folder, go=install.GO, version=OTEL))
        install.run([builder, "--config", parts], folder)
    return install.once(f"otel-collector-{OTEL}", build) / "collector"


def bodies(text):
    """Returns the texts of the log records in lines of OTLP's JSON."""
    return [record["body"]["stringValue"] for line in text.splitlines() for resource in json.loads(line)["resourceLogs"]
            for scope in resource["scopeLogs"] for record in scope["logRecords"]]


@program("OpenTelemetry collector", OTEL, "collector", "writes log records, and reads them as a member of a group")
def test_opentelemetry(world):
    collector, port, file = otel_collector(), world.port + 10, world.folder / "logs.json"
    logs = [{"body": {"stringValue": line}} for line in LINES]
    sent = json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": logs}]}]}).encode()

    def send():
        request = urllib.request.Request(f"http://127.0.0.1:{port}/v1/logs", sent, {"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as answer:
                return answer.status == 200
        except OSError:
            return False

    with world.start_node() as node:
        create_topics(node, "logs", partitions=3)
        folder = folder_with(world, "otel.yaml", OTEL_SETTINGS.format(node=node.bootstrap, port=port, file=file))
        with daemon(folder, collector, "--config", folder / "otel.yaml"):
            eventually(send, "it takes log records")
            record, = read(node, "logs", 1)
            eventually(lambda: file.exists() and file.read_text().endswith("\n"), "it has read the record")
            eventually(lambda: offsets(node, "otel-collector"), "it commits")
    equal((record.key, bodies(record.value.decode())), (None, LINES), "the record")
    equal(bodies(file.read_text()), LINES, "what it read")
    return "writes without keys, and with `partition_…` settings spreads keys like sarama, not like Java"


for name in ("Fluent Bit", "Vector"):
    not_tried(name, "comes from its makers' own package repository, which the tests do not use")
