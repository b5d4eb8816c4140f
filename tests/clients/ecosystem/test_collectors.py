"""Log and metrics collectors: each receives some input and must write it to a topic."""
import json
import signal
import socket
import struct
import time
import urllib.request

from tests.clients.ecosystem import install
from tests.clients.ecosystem.catalog import not_tried, program
from tests.clients.ecosystem.daemons import daemon
from tests.clients.ecosystem.committed_offsets import offsets
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Librdkafka
from tests.harness.records import committed_size, create_topics

LINES = [f"apple {number}" for number in range(20)]


def config_directory(world, file, text):
    """Creates a directory that contains a program's config file."""
    directory = world.directory / file.partition(".")[0]
    directory.mkdir()
    (directory / file).write_text(text)
    return directory


def read(node, topic, count):
    """Waits for `count` records in a topic, and returns them."""
    records = Librdkafka().consume(node.bootstrap, topic, count)
    check(len(records) >= count, f"{topic} has {len(records)} records instead of {count}")
    return records


def log_lines(port):
    """Sends LINES to a log collector in syslog format, retrying until it accepts the connection."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        try:
            connection = socket.create_connection(("127.0.0.1", port))
            break
        except OSError:
            check(time.monotonic() < deadline, f"nothing listens on port {port}")
            time.sleep(0.1)
    now = time.strftime("%FT%TZ", time.gmtime())  # with the year, or rsyslog can date the records in the future
    with connection:
        connection.sendall("".join(f"<13>{now} shop basket: {line}\n" for line in LINES).encode())


@program("rsyslog", "8.2302", "collector", "produces log lines received over TCP", light=True)
def test_rsyslog(world):
    with world.start_node() as node:
        create_topics(node, "logs", partitions=3)
        directory = config_directory(world, "rsyslog.conf", f"""
            module(load="imtcp")
            module(load="omkafka")
            input(type="imtcp" address="127.0.0.1" port="{world.port + 10}")
            template(name="message" type="string" string="%programname%:%msg%")
            action(type="omkafka" broker="{node.bootstrap}" topic="logs" template="message")
            """)
        with daemon(directory, "/usr/sbin/rsyslogd", "-n", "-i", directory / "pid", "-f", directory / "rsyslog.conf"):
            log_lines(world.port + 10)
            records = read(node, "logs", len(LINES))
    equal([r.value.decode() for r in records], [f"basket: {line}" for line in LINES], "the records")
    equal({(r.partition, r.key) for r in records}, {(0, None)}, "their partitions and keys")
    return "writes only to partition 0, without keys, unless `partitions.auto=\"on\"` is set"


@program("syslog-ng", "3.38", "collector", "produces log lines received over TCP", light=True)
def test_syslog_ng(world):
    # Its Debian package conflicts with rsyslog.
    root = install.unpacked("syslog-ng-3.38", "syslog-ng-core", "syslog-ng-mod-rdkafka", "libivykis0", "libjson-c5",
                            "libnet1", "libpcre3", "libwrap0")
    with world.start_node() as node:
        create_topics(node, "logs", partitions=3)
        directory = config_directory(world, "syslog-ng.conf", f"""@version: 3.38
            source shop {{ network(ip("127.0.0.1") port({world.port + 10})); }};
            destination topic {{
              kafka-c(bootstrap-servers("{node.bootstrap}") topic("logs") message("$PROGRAM: $MSG"));
            }};
            log {{ source(shop); destination(topic); }};
            """)
        libraries = [*root.glob("lib/*-linux-gnu"), *root.glob("usr/lib/*-linux-gnu"), root / "usr/lib/syslog-ng"]
        with daemon(directory, "env", f"LD_LIBRARY_PATH={':'.join(map(str, libraries))}", root / "usr/sbin/syslog-ng",
                    "--foreground", "--no-caps", "--cfgfile", directory / "syslog-ng.conf",
                    "--persist-file", directory / "state", "--pidfile", directory / "pid", "--control", directory / "control",
                    "--module-path", root / "usr/lib/syslog-ng/3.38"):
            log_lines(world.port + 10)
            records = read(node, "logs", len(LINES))
    equal(sorted(r.value.decode() for r in records), sorted(f"basket: {line}" for line in LINES), "the records")
    equal({r.key for r in records}, {None}, "their keys")
    return "writes without keys"


@program("collectd", "5.12", "collector", "produces system load metrics", light=True)
def test_collectd(world):
    with world.start_node() as node:
        create_topics(node, "metrics", partitions=3)
        directory = config_directory(world, "collectd.conf", f"""
            Hostname "shop"
            Interval 0.2
            BaseDir "{world.directory}"
            LoadPlugin load
            LoadPlugin write_kafka
            <Plugin write_kafka>
              Property "metadata.broker.list" "{node.bootstrap}"
              <Topic "metrics">
                Format JSON
              </Topic>
            </Plugin>
            """)
        with daemon(directory, "/usr/sbin/collectd", "-f", "-C", directory / "collectd.conf", "-P", directory / "pid"):
            records = read(node, "metrics", 5)
    values = [json.loads(r.value)[0] for r in records]
    equal({(v["host"], v["plugin"], *v["dsnames"]) for v in values},
          {("shop", "load", "shortterm", "midterm", "longterm")}, "the records")
    equal(len({r.key for r in records}), len(records), "the number of distinct keys")
    return "uses a new random key for every value, so compaction removes nothing"


def netflow(octets):
    """Returns a NetFlow v5 packet with one flow: `octets` bytes from 10.0.0.1:1234 to 10.0.0.2:80 over TCP."""
    head = struct.pack(">HHIIIIBBH", 5, 1, 1000, int(time.time()), 0, 0, 0, 0, 0)
    addresses = socket.inet_aton("10.0.0.1") + socket.inet_aton("10.0.0.2") + bytes(4)
    rest = struct.pack(">HHIIIIHHBBBBHHBBH", 0, 0, 1, octets, 0, 1000, 1234, 80, 0, 0, 6, 0, 0, 0, 0, 0, 0)
    return head + addresses + rest


@program("pmacct", "1.7.7", "collector", "produces flow records from a NetFlow packet", light=True)
def test_pmacct(world):
    with world.start_node() as node:
        create_topics(node, "flows", partitions=3)
        directory = config_directory(world, "nfacctd.conf", f"""
            nfacctd_ip: 127.0.0.1
            nfacctd_port: {world.port + 10}
            plugins: kafka
            aggregate: src_host, dst_host, dst_port
            kafka_broker_host: 127.0.0.1
            kafka_broker_port: {node.port}
            kafka_topic: flows
            kafka_refresh_time: 1
            """)
        with daemon(directory, "/usr/sbin/nfacctd", "-f", directory / "nfacctd.conf", stop=signal.SIGINT), \
                socket.socket(type=socket.SOCK_DGRAM) as sender:
            # UDP gives no indication that the collector is listening yet, so keep sending.
            eventually(lambda: sender.sendto(netflow(4321), ("127.0.0.1", world.port + 10)) and committed_size(node, "flows"),
                       "pmacct has written a flow")
            record = read(node, "flows", 1)[0]
    flow = json.loads(record.value)
    equal((flow["ip_src"], flow["ip_dst"], flow["port_dst"], flow["bytes"] % 4321),
          ("10.0.0.1", "10.0.0.2", 80, 0), "the flow")
    equal(record.key, None, "the key")
    return "writes without keys"


TELEGRAF = "1.37.2"
TELEGRAF_PLUGINS = "custom,inputs.exec,inputs.kafka_consumer,outputs.file,outputs.kafka,parsers.influx,serializers.influx"


def install_telegraf():
    module = "github.com/influxdata/telegraf"
    return install.go_program(f"{module}/cmd/telegraf", module, f"v{TELEGRAF}", TELEGRAF_PLUGINS)


@program("Telegraf", TELEGRAF, "collector", "produces metrics and consumes them in a group")
def test_telegraf(world):
    telegraf = install_telegraf()
    agent = """
        [agent]
        interval = "200ms"
        flush_interval = "200ms"
        omit_hostname = true
        """
    with world.start_node() as node:
        create_topics(node, "weather", partitions=3)
        writer = config_directory(world, "writer.conf", f"""{agent}
            [[inputs.exec]]
            commands = ["echo weather,place=prague temperature=-3"]
            data_format = "influx"
            [[outputs.kafka]]
            brokers = ["{node.bootstrap}"]
            topic = "weather"
            """)
        reader = config_directory(world, "reader.conf", f"""{agent}
            [[inputs.kafka_consumer]]
            brokers = ["{node.bootstrap}"]
            topics = ["weather"]
            consumer_group = "telegraf"
            offset = "oldest"
            version = "2.8.0"
            data_format = "influx"
            [[outputs.file]]
            files = ["{world.directory}/metrics"]
            """)
        with daemon(writer, telegraf, "--config", writer / "writer.conf"):
            records = read(node, "weather", 5)
        with daemon(reader, telegraf, "--config", reader / "reader.conf"):
            metrics = world.directory / "metrics"
            eventually(lambda: metrics.exists() and metrics.read_text().count("\n") >= 5, "Telegraf has consumed the metrics")
        committed = offsets(node, "telegraf")
    expected = {"weather,place=prague temperature=-3"}
    equal({r.value.decode().rpartition(" ")[0] for r in records}, expected, "the records")
    equal({line.rpartition(" ")[0] for line in metrics.read_text().splitlines()}, expected, "the consumed metrics")
    check(sum(committed.values()) >= 5, f"it committed only {committed}")
    equal({r.key for r in records}, {None}, "the keys")
    return ("its input needs `version = \"2.8.0\"`: by default it sends requests that Kafka 4 removed; "
            "writes without keys, unless `routing_tag` is set")


OTEL = "0.165.0"
OTEL_COMPONENTS = """
dist: {{module: local/collector, name: collector, output_path: "{directory}", go: "{go}"}}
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
    """Builds the collector with the components that the test needs, and returns its path."""
    module = "go.opentelemetry.io/collector/cmd/builder"
    builder = install.go_program(module, module, f"v{OTEL}")

    def build(directory):
        parts = directory / "parts.yaml"
        parts.write_text(OTEL_COMPONENTS.format(directory=directory, go="go", version=OTEL))
        install.run([builder, "--config", parts], directory)
    return install.once(f"otel-collector-{OTEL}", build) / "collector"


def bodies(text):
    """Returns the log record bodies from OTLP JSON lines."""
    return [record["body"]["stringValue"] for line in text.splitlines() for resource in json.loads(line)["resourceLogs"]
            for scope in resource["scopeLogs"] for record in scope["logRecords"]]


@program("OpenTelemetry collector", OTEL, "collector", "produces log records and consumes them in a group")
def test_opentelemetry(world):
    collector, port, file = otel_collector(), world.port + 10, world.directory / "logs.json"
    logs = [{"body": {"stringValue": line}} for line in LINES]
    sent = json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": logs}]}]}).encode()

    def send():
        request = urllib.request.Request(f"http://127.0.0.1:{port}/v1/logs", sent, {"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
                return response.status == 200
        except OSError:
            return False

    with world.start_node() as node:
        create_topics(node, "logs", partitions=3)
        directory = config_directory(world, "otel.yaml", OTEL_SETTINGS.format(node=node.bootstrap, port=port, file=file))
        with daemon(directory, collector, "--config", directory / "otel.yaml"):
            eventually(send, "the collector accepts log records")
            record, = read(node, "logs", 1)
            eventually(lambda: file.exists() and file.read_text().endswith("\n"), "the collector has consumed the record")
            eventually(lambda: offsets(node, "otel-collector"), "the collector commits offsets")
    equal((record.key, bodies(record.value.decode())), (None, LINES), "the record")
    equal(bodies(file.read_text()), LINES, "the consumed log records")
    return "writes without keys, and with `partition_…` settings partitions keys like sarama, not like Java"


for name in ("Fluent Bit", "Vector"):
    not_tried(name, "comes from the vendor's package repository, which the tests do not use")
