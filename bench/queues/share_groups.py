"""Compares share groups (KIP-932) in Moldau and Apache Kafka.

Members consume one partition of 100-byte records in batches of 100, and accept every record: either with the next
fetch, like the Java client's implicit acknowledgment mode, or with one request per record. The Java client
requests at most 500 records and 50 MB (fetch.max.bytes). With a 50 MB backlog, Apache Kafka scans all of it for
each response, so there is also a 64 kB case. Apache Kafka is warmed up and uses the JVM options from its start
script.
"""
import json
import statistics
import subprocess

from tests.harness import apache_kafka
from tests.harness.node import Node
from process_cost import Window
from queues import programs

KAFKA = "4.4.0"
TOPIC = "jobs"
WARMUP_SECONDS = 15
CASES = {"accepted with the next fetch": {}, "same, with 64 kB fetches": {"bytes": 65536}, "accepted one by one": {"each": 1}}


class Target:
    def __init__(self, kind, directory, port, records):
        self.kind = kind
        self.groups = 0
        self.node = Node(kind, directory / kind, port, jvm=apache_kafka.SHIPPED_JVM, version=KAFKA)
        self.node.start()
        programs.run(programs.LOAD, "create", "--server", self.node.bootstrap, "--topic", TOPIC)
        self.records = programs.write(self.node.bootstrap, TOPIC, records)

    def read(self, members, seconds, options):
        """Consumes from the earliest offset with a new group. Returns the rate of accepted records."""
        self.groups += 1
        group = f"workers-{self.groups}"
        programs.run(programs.MOLDAU, "group", "alter", group, "--set", "share.auto.offset.reset=earliest", "-b", self.node.bootstrap)
        command = [programs.SHARE_LOAD, group, "--server", self.node.bootstrap, "--topic", TOPIC, "--members", members,
                   "--seconds", seconds, "--records", self.records]
        for name, value in options.items():
            command += [f"--{name}", value]
        with subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as load:
            first_line = load.stdout.readline()
            window = Window([self.node.process.pid])
            out, errors = load.communicate(timeout=120)
            if first_line != "reading\n" or load.returncode:
                raise SystemExit(f"bench: {self.kind}: {first_line}{errors}")
        result = json.loads(out)
        return {"rate": result["records"] / result["seconds"],
                "per_cpu_second": result["records"] / window.cost()["cpu_seconds"]}


def compare(title, rounds):
    """Prints the medians, and the median ratio of Moldau to Apache Kafka within a round."""
    for metric_name in ("rate", "per_cpu_second"):
        moldau_samples, kafka_samples = ([results[kind][metric_name] for results in rounds] for kind in ("moldau", "kafka"))
        ratio = statistics.median(a / b for a, b in zip(moldau_samples, kafka_samples))
        print(f"{title + ', ' + metric_name.replace('_', ' '):60}{statistics.median(moldau_samples):>14,.0f}{statistics.median(kafka_samples):>14,.0f}{ratio:>9.2f}", flush=True)


def measure(directory, args):
    programs.build()
    targets = []
    try:
        for number, kind in enumerate(("moldau", "kafka")):
            targets.append(Target(kind, directory, args.port + 10 * number, args.records))
        print(f"{'':60}{'Moldau':>14}{'Apache Kafka':>14}{'ratio':>9}")
        for name, options in CASES.items():
            targets[1].read(10, WARMUP_SECONDS, options)
            for members in args.members:
                rounds = [{target.kind: target.read(members, args.seconds, options) for target in targets} for _ in range(args.rounds)]
                compare(f"{members} members, {name}", rounds)
    finally:
        for target in targets:
            target.node.kill()
