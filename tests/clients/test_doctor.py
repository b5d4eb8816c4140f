"""`moldau doctor` while healthy clients work, while the programs in examples/pitfalls provoke all pitfalls at the same time, and
after their cure."""
import json
import subprocess
import sys
import urllib.request

from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.cluster import replicas_on
from tests.harness.node import PROGRAMS, ROOT, moldau_binary

PROVOCATIONS = ROOT / "examples" / "pitfalls"
HAS_FINDINGS = 10  # the exit code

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

# A busy machine can make these true of healthy clients, for a while.
OF_SLOW_CONSUMERS = {"lag", "poison record", "rebalance storm"}


def run_doctor(bootstrap, *options):
    """Returns the report."""
    done = subprocess.run([moldau_binary(), "doctor", "--json", "-b", bootstrap, *options], capture_output=True, text=True, timeout=TIMEOUT)
    check(done.stdout, f"moldau doctor ended with code {done.returncode}: {done.stderr}")
    report = json.loads(done.stdout)
    equal(done.returncode, HAS_FINDINGS if report["findings"] else 0, "the exit code")
    return report


def mistakes(findings, target):
    """Yields what is wrong with the findings about a node of this kind, on which all pitfalls are provoked."""
    for pitfall, (_, subject, culprits) in PITFALLS.items():
        said = json.dumps([f for f in findings if f["pitfall"] == pitfall and subject.items() <= f.items()])
        yield from (f"{pitfall}: {culprit} is not named in {said}" for culprit in culprits if culprit not in said)
        yield from (f"{pitfall}: '{words}' is for {kind} alone: {said}" for kind, words in EXACT.get(pitfall, {}).items()
                    if (words in said) != (kind == target))
    provoked = {value for _, subject, _ in PITFALLS.values() for value in subject.values()}
    yield from (f"nothing provoked {f}" for f in findings if not {f.get("topic"), f.get("group")} & provoked)


def check_pitfalls(world, target):
    node = world.start_node(target=target, offsets_topic_num_partitions=4, log_cleaner_dedupe_buffer_size=4194304)
    log, running = world.enter_context(open(world.folder / "clients.log", "wb")), []

    def start(*command):
        running.append(subprocess.Popen(command, stdout=log, stderr=log))

    def start_provocations(*arguments):
        for program, _, _ in PITFALLS.values():
            start(sys.executable, PROVOCATIONS / f"{program}.py", node.bootstrap, *arguments)

    def of_healthy_clients():
        report = run_doctor(node.bootstrap)
        if report["examined"]["sampled_records"] <= 100:
            return "too few records"
        equal([f for f in report["findings"] if f["pitfall"] not in OF_SLOW_CONSUMERS], [], "false alarms")
        return report["findings"]

    start(sys.executable, PROGRAMS / "clients" / "healthy_clients.py", node.bootstrap)
    eventually(lambda: "Stable" in subprocess.run([moldau_binary(), "group", "list", "-b", node.bootstrap], stdout=subprocess.PIPE,
                                                  text=True).stdout, "the healthy consumers have joined their group")
    settle(of_healthy_clients)

    address = f"127.0.0.1:{node.port + 3}"
    start(moldau_binary(), "doctor", "--since", "30s", "--watch", "1s", "--metrics", address, "-b", node.bootstrap)
    start_provocations()
    settle(lambda: list(mistakes(run_doctor(node.bootstrap, "--since", "30s")["findings"], target)))

    def missing_in_metrics():
        with urllib.request.urlopen(f"http://{address}/metrics", timeout=TIMEOUT) as response:
            metrics = response.read().decode()
        wanted = ['moldau_doctor_finding{severity="warning",pitfall="hot partition",topic="clicks",partition="',
                  *(f'pitfall="{pitfall}"' for pitfall in PITFALLS)]
        return [text for text in wanted if text not in metrics]

    settle(missing_in_metrics)
    while running:
        with running.pop() as process:
            process.kill()
    start_provocations("cured")
    settle(lambda: run_doctor(node.bootstrap, "--since", "5s")["findings"])


def test_pitfalls(world):
    """It finds each pitfall, names the culprit, and finds nothing before, besides, or after the cure."""
    check_pitfalls(world, "moldau")


def test_frozen_broker(world):
    """A broker that does not answer is named, and the others are examined."""
    cluster = world.new_cluster(controller="moldau", peers=0, guests=3)
    cluster.controller.properties["broker.session.timeout.ms"] = "3600000"  # so that it is not fenced first
    cluster.start()
    first, second, _ = cluster.brokers
    cluster.create_topic("single", [[1], [2], [3]])
    cluster.create_topic("safe", replicas_on(cluster.brokers, 6), {"min.insync.replicas": "2"})
    subprocess.run([moldau_binary(), "-b", first.bootstrap, "produce", "safe", "-K", ":", "--acks", "1"], check=True, text=True,
                   input="".join(f"{key}:order\n" for key in range(50)))
    second.freeze()
    findings = run_doctor(first.bootstrap)["findings"]
    summaries = [f["summary"] for f in findings]
    check(any(s.startswith("Broker 2 does not answer") for s in summaries), f"broker 2 is named: {summaries}")
    check(any("replication.factor=1" in s for s in summaries), f"the topic is examined: {summaries}")
    safe = [f["evidence"] for f in findings if f["summary"] == "Topic safe is written with acks=1"]
    check(safe and safe[0][0].endswith("client ids: moldau-cli"), f"who writes with acks=1 is named: {findings}")
