"""Share groups (KIP-932) of Moldau and Apache Kafka.

The members of a group read one partition with records of 100 bytes in batches of 100, and accept them all: with the next fetch, as the Java client does
by itself, or one by one, each with a request of its own. The Java client asks for at most 500 records and 50 MB (fetch.max.bytes); with 50 MB waiting,
Apache Kafka looks at all of it for each answer, so there is a case with 64 kB as well. Apache Kafka is warm and has the Java options of its own start script.
"""
import json
import statistics
import subprocess

from tests.harness import apache_kafka
from tests.harness.node import Node
from process_cost import cpu_seconds
from queues import programs

KAFKA = "4.4.0"
TOPIC = "jobs"
WARMING_SECONDS = 15
CASES = {"accepted with the next fetch": {}, "the same, 64 kB a fetch": {"bytes": 65536}, "accepted one by one": {"each": 1}}


class Contender:
    def __init__(self, kind, folder, port, records):
        self.kind = kind
        self.groups = 0
        self.node = Node(kind, folder / kind, port, jvm=apache_kafka.SHIPPED_JVM, version=KAFKA)
        self.node.start()
        programs.run(programs.LOAD, "create", "--server", self.node.bootstrap, "--topic", TOPIC)
        self.records = programs.write(self.node.bootstrap, TOPIC, records)

    def read(self, members, seconds, options):
        """Lets a new group begin with the first record. Returns how many records it accepted per second."""
        self.groups += 1
        group = f"workers-{self.groups}"
        programs.run(programs.MOLDAU, "group", "alter", group, "--set", "share.auto.offset.reset=earliest", "-b", self.node.bootstrap)
        command = [programs.SHARE_LOAD, group, "--server", self.node.bootstrap, "--topic", TOPIC, "--members", members,
                   "--seconds", seconds, "--records", self.records]
        for name, value in options.items():
            command += [f"--{name}", value]
        with subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as load:
            said = load.stdout.readline()
            before = cpu_seconds(self.node.process.pid)
            out, errors = load.communicate(timeout=120)
            if said != "reading\n" or load.returncode:
                raise SystemExit(f"bench: {self.kind}: {said}{errors}")
        done = json.loads(out)
        return {"rate": done["records"] / done["seconds"],
                "per_cpu_second": done["records"] / (cpu_seconds(self.node.process.pid) - before)}


def compare(title, rounds):
    """Prints the medians, and the median ratio of Moldau to Apache Kafka within a round."""
    for figure in ("rate", "per_cpu_second"):
        ours, theirs = ([one[kind][figure] for one in rounds] for kind in ("moldau", "kafka"))
        ratio = statistics.median(a / b for a, b in zip(ours, theirs))
        print(f"{title + ', ' + figure.replace('_', ' '):60}{statistics.median(ours):>14,.0f}{statistics.median(theirs):>14,.0f}{ratio:>9.2f}", flush=True)


def measure(folder, given):
    programs.build()
    contenders = []
    try:
        for number, kind in enumerate(("moldau", "kafka")):
            contenders.append(Contender(kind, folder, given.port + 10 * number, given.records))
        print(f"{'':60}{'Moldau':>14}{'Apache Kafka':>14}{'ratio':>9}")
        for name, options in CASES.items():
            contenders[1].read(10, WARMING_SECONDS, options)
            for members in given.members:
                rounds = [{one.kind: one.read(members, given.seconds, options) for one in contenders} for _ in range(given.rounds)]
                compare(f"{members} members, {name}", rounds)
    finally:
        for each in contenders:
            each.node.kill()
