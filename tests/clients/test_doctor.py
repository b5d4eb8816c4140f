#!/usr/bin/env python3
"""Runs `moldau doctor` on a node of Moldau and on one of Apache Kafka: while healthy clients work, while the programs in
examples/pitfalls provoke all pitfalls at the same time, and after their cure. Ends with `doctor: N passed, N failed`.
"""
import concurrent.futures
import json
import pathlib
import signal
import subprocess
import sys
import time
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import suite  # noqa: E402
from harness.node import ROOT, Node, moldau_binary  # noqa: E402
from harness.runner import case, check, equal, eventually  # noqa: E402

PROVOCATIONS = ROOT / "examples" / "pitfalls"
LONGEST_WAIT_SECONDS = 60

# What the doctor says because a node of Moldau knows it, and what it says of one of Apache Kafka.
EXACT = {"oversized records": {"moldau": "Client ids that write batches of this size: rdkafka", "kafka": "See who writes them"}}

# pitfall -> the program that provokes it, what the finding is about, and the culprits that it must name
PITFALLS = {
    "hot partition": ("hot_partition", {"topic": "clicks"}, ["giant"]),
    "mixed partitioners": ("mixed_partitioners", {"topic": "accounts"}, ["kafka-python", "librdkafka"]),
    "rebalance storm": ("rebalance_storm", {"group": "workers"}, ["restarted at"]),
    "poison record": ("poison_record", {"group": "billing", "topic": "orders", "partition": 0}, ["offset 40", "order-40", "{\\\"pears\\\": two}"]),
    "lag": ("lag", {"group": "reports", "topic": "sales"}, ["Retention deletes", "in partition 0"]),
    "lost acknowledgments": ("lost_acknowledgments", {"topic": "payments"}, ["unclean.leader.election.enable=true"]),
    "oversized records": ("oversized_records", {"topic": "photos"}, ["holiday-", "1.9 MiB"]),
}


def run_doctor(bootstrap, *options):
    """Returns the exit code and the report."""
    done = subprocess.run([moldau_binary(), "doctor", "--json", "-b", bootstrap, *options], capture_output=True, text=True, timeout=60)
    if not done.stdout:
        raise AssertionError(f"moldau doctor ended with code {done.returncode}: {done.stderr}")
    return done.returncode, json.loads(done.stdout)


class Patient:
    """A node, the clients that use it, and what the doctor said of them at each time."""

    def __init__(self, target, folder, port, shards):
        self.target = target
        self.node = Node(target, folder, port, {"offsets.topic.num.partitions": "4", "log.cleaner.dedupe.buffer.size": "4194304"},
                         shards=shards)
        self.clients = []
        self.log = open(folder / "clients.log", "wb")

    def start_client(self, program, *arguments):
        self.clients.append(subprocess.Popen([sys.executable, program, self.node.bootstrap, *arguments], stdout=self.log, stderr=self.log))

    def stop_clients(self):
        for client in self.clients:
            client.kill()
        for client in self.clients:
            client.wait()
        self.clients = []

    def examine_until(self, is_expected, since):
        """Examines again and again until the report is as expected. Returns the last exit code and report."""
        deadline = time.monotonic() + LONGEST_WAIT_SECONDS
        while True:
            code, report = run_doctor(self.node.bootstrap, "--since", since)
            if is_expected(report) or time.monotonic() > deadline:
                return code, report

    def watch(self):
        """Starts a doctor that watches, and returns the address of its metrics."""
        address = f"127.0.0.1:{self.node.port + 3}"
        self.clients.append(subprocess.Popen([moldau_binary(), "doctor", "--since", "30s", "--watch", "1s", "--metrics", address,
                                              "-b", self.node.bootstrap], stdout=self.log, stderr=self.log))
        return address

    def read_all_pitfalls(self, address):
        """Returns the metrics once they tell of every pitfall."""
        with urllib.request.urlopen(f"http://{address}/metrics", timeout=5) as answer:
            metrics = answer.read().decode()
        return metrics if all(f'pitfall="{pitfall}"' in metrics for pitfall in PITFALLS) else None

    def live_through_everything(self):
        self.node.start()
        self.start_client(pathlib.Path(__file__).with_name("healthy_clients.py"))
        time.sleep(5)
        self.healthy = run_doctor(self.node.bootstrap)
        address = self.watch()
        for program, _, _ in PITFALLS.values():
            self.start_client(PROVOCATIONS / f"{program}.py")
        self.ill = self.examine_until(lambda report: not PITFALLS.keys() - {f["pitfall"] for f in report["findings"]}, "30s")
        self.metrics = eventually(lambda: self.read_all_pitfalls(address), "the metrics have all pitfalls")
        self.stop_clients()
        for program, _, _ in PITFALLS.values():
            self.start_client(PROVOCATIONS / f"{program}.py", "cured")
        self.cured = self.examine_until(lambda report: not report["findings"], "5s")

    def close(self):
        self.stop_clients()
        self.node.kill()


class HalfDead:
    """Three nodes of Moldau, the second of which is frozen."""

    def __init__(self, folder, port, shards):
        voters = ",".join(f"{number}@127.0.0.1:{port + 10 * number + 1}" for number in (1, 2, 3))
        self.nodes = []
        for number in (1, 2, 3):
            node = Node("moldau", folder / f"half-dead-{number}", port + 10 * number, {"node.id": number, "controller.quorum.voters": voters},
                        shards=shards)
            del node.properties["controller.quorum.bootstrap.servers"]
            self.nodes.append(node)

    def live_through_everything(self):
        starts = [node.launch() for node in self.nodes]
        for node, started in zip(self.nodes, starts):
            node.wait_for_answer(started)
        bootstrap = self.nodes[0].bootstrap
        eventually(lambda: len(run_doctor(bootstrap)[1]["findings"]) == 0, "three nodes are healthy")
        subprocess.run([moldau_binary(), "-b", bootstrap, "topic", "create", "single", "-p", "6", "-r", "1"], check=True, stdout=subprocess.DEVNULL)
        subprocess.run([moldau_binary(), "-b", bootstrap, "topic", "create", "safe", "-p", "6", "-r", "3", "--set", "min.insync.replicas=2"],
                       check=True, stdout=subprocess.DEVNULL)
        subprocess.run([moldau_binary(), "-b", bootstrap, "produce", "safe", "-K", ":", "--acks", "1"], check=True, text=True,
                       input="".join(f"{key}:order\n" for key in range(50)))
        self.nodes[1].process.send_signal(signal.SIGSTOP)
        started = time.monotonic()
        self.code, self.report = run_doctor(bootstrap)
        self.seconds = time.monotonic() - started

    def close(self):
        for node in self.nodes:
            node.kill()


class World(suite.World):
    """Has all patients, whose stories take place at the same time."""

    def __init__(self, given, folder):
        super().__init__(given, folder)
        self.patients = {"moldau": Patient("moldau", folder / "moldau", self.port, self.shards),
                         "kafka": Patient("kafka", folder / "kafka", self.port + 10, self.shards),
                         "half-dead": HalfDead(folder, self.port + 20, self.shards)}
        self.stories = {}

    def patient(self, name):
        """Returns a patient after everything. The first call starts all stories."""
        if not self.stories:
            pool = concurrent.futures.ThreadPoolExecutor()
            self.stories = {each: pool.submit(patient.live_through_everything) for each, patient in self.patients.items()}
        self.stories[name].result()
        return self.patients[name]

    def close(self):
        concurrent.futures.wait(self.stories.values())
        for patient in self.patients.values():
            patient.close()
        super().close()


def on_both(title):
    """Declares a case for each kind of node."""
    def declare(function):
        for target in ("moldau", "kafka"):
            case(f"{target}: {title}")(lambda world, target=target: function(world.patient(target)))
        return function
    return declare


@on_both("healthy clients cause no findings")
def healthy(patient):
    equal(patient.healthy[1]["findings"], [], "findings")
    equal(patient.healthy[0], 0, "exit code")
    check(patient.healthy[1]["examined"]["sampled_records"] > 100, f"records were read: {patient.healthy[1]['examined']}")


def declare_pitfall(pitfall, subject, culprits):
    @on_both(f"{pitfall}: the finding names the culprit")
    def found(patient):
        code, report = patient.ill
        equal(code, 10, "exit code")
        findings = [f for f in report["findings"] if f["pitfall"] == pitfall and subject.items() <= f.items()]
        check(findings, f"a finding about {subject}; the doctor found {json.dumps(report['findings'], indent=1)}")
        for culprit in culprits:
            check(culprit in json.dumps(findings), f"{culprit} is named: {json.dumps(findings, indent=1)}")
        for target, words in EXACT.get(pitfall, {}).items():
            equal(words in json.dumps(findings), target == patient.target, f"'{words}' is said: {json.dumps(findings, indent=1)}")


for name, (_, about, named) in PITFALLS.items():
    declare_pitfall(name, about, named)


@on_both("findings are only about what was provoked")
def no_false_alarms(patient):
    provoked = {value for _, subject, _ in PITFALLS.values() for value in subject.values()}
    others = [f for f in patient.ill[1]["findings"] if not {f.get("topic"), f.get("group")} & provoked]
    equal(others, [], "other findings")


@on_both("the metrics tell the findings")
def metrics(patient):
    wanted = 'moldau_doctor_finding{severity="warning",pitfall="hot partition",topic="clicks",partition="'
    check(wanted in patient.metrics, f"the hot partition is in the metrics: {patient.metrics}")


@case("a broker that does not answer is named, and the others are examined")
def half_dead(world):
    cluster = world.patient("half-dead")
    summaries = [f["summary"] for f in cluster.report["findings"]]
    check(any(s.startswith("Broker 2 does not answer") for s in summaries), f"broker 2 is named: {summaries}")
    check(any("replication.factor=1" in s for s in summaries), f"the topic is examined: {summaries}")
    safe = [f["evidence"] for f in cluster.report["findings"] if f["summary"] == "Topic safe is written with acks=1"]
    check(safe and safe[0][0].endswith("client ids: moldau-cli"), f"who writes with acks=1 is named: {cluster.report}")
    equal(cluster.code, 10, "exit code")
    check(cluster.seconds < 20, f"it took {cluster.seconds:.1f} s")


@on_both("after the cure there are no findings")
def cured(patient):
    equal(patient.cured[1]["findings"], [], "findings")
    equal(patient.cured[0], 0, "exit code")


if __name__ == "__main__":
    suite.main("doctor", World, __doc__, port=32300)
