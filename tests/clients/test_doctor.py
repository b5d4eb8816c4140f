"""Runs `moldau doctor` with healthy clients, while the programs in examples/pitfalls trigger all pitfalls
concurrently, and after the pitfalls are fixed.
"""
import json
import subprocess
import sys
import urllib.request

from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.cluster import replicas_on
from tests.harness.node import PROGRAMS, ROOT, moldau_binary
from tests.harness.share_groups import deliveries, start_from_earliest

PITFALL_PROGRAMS = ROOT / "examples" / "pitfalls"
HAS_PROBLEMS, NOT_EXAMINED = 10, 11  # exit codes

# Text that differs by target, because Moldau exposes details that Apache Kafka does not.
TARGET_SPECIFIC = {"oversized records": {"moldau": "Client ids that write batches of this size: rdkafka", "kafka": "To identify the producer"}}

# pitfall -> the program that triggers it, the finding's subject, and the causes that it must mention
PITFALLS = {
    "hot partition": ("hot_partition", {"topic": "clicks"}, ["giant"]),
    "mixed partitioners": ("mixed_partitioners", {"topic": "accounts"}, ["kafka-python", "librdkafka"]),
    "rebalance storm": ("rebalance_storm", {"group": "workers"}, ["restarted at"]),
    "poison record": ("poison_record", {"group": "billing", "topic": "orders", "partition": 0}, ["offset 40", "order-40", "{\\\"pears\\\": two}"]),
    "lag": ("lag", {"group": "reports", "topic": "sales"}, ["Retention will delete", "in partition 0"]),
    "lost acknowledgments": ("lost_acknowledgments", {"topic": "payments"}, ["unclean.leader.election.enable=true"]),
    "oversized records": ("oversized_records", {"topic": "photos"}, ["holiday-", "1.9 MiB"]),
}

# On a busy machine, healthy clients can trigger these temporarily.
SLOW_CONSUMER_PITFALLS = {"lag", "poison record", "rebalance storm"}


def run_doctor(bootstrap, *options):
    """Returns the report."""
    result = subprocess.run([moldau_binary(), "doctor", "--json", "-b", bootstrap, *options], capture_output=True, text=True, timeout=TIMEOUT)
    check(result.stdout, f"moldau doctor exited with code {result.returncode}: {result.stderr}")
    report = json.loads(result.stdout)
    has_problems = any(finding["severity"] != "notice" for finding in report["findings"])
    equal(result.returncode, HAS_PROBLEMS if has_problems else NOT_EXAMINED if report["not_examined"] else 0, f"the exit code for {report}")
    return report


def finding_errors(findings, target):
    """Yields the errors in the findings for a `target` node on which all pitfalls were triggered."""
    for pitfall, (_, subject, culprits) in PITFALLS.items():
        reported = json.dumps([f for f in findings if f["pitfall"] == pitfall and subject.items() <= f.items()])
        yield from (f"{pitfall}: {culprit} is not mentioned in {reported}" for culprit in culprits if culprit not in reported)
        yield from (f"{pitfall}: '{phrase}' is expected only for {kind}: {reported}" for kind, phrase in TARGET_SPECIFIC.get(pitfall, {}).items()
                    if (phrase in reported) != (kind == target))
    triggered = {value for _, subject, _ in PITFALLS.values() for value in subject.values()}
    yield from (f"unexpected finding {f}" for f in findings if not {f.get("topic"), f.get("group")} & triggered)


def check_pitfalls(world, target):
    node = world.start_node(target=target, offsets_topic_num_partitions=4, log_cleaner_dedupe_buffer_size=4194304)
    log, running = world.enter_context(open(world.directory / "clients.log", "wb")), []

    def start(*command):
        running.append(subprocess.Popen(command, stdout=log, stderr=log))

    def start_pitfall_programs(*arguments):
        for program, _, _ in PITFALLS.values():
            start(sys.executable, PITFALL_PROGRAMS / f"{program}.py", node.bootstrap, *arguments)

    def healthy_client_findings():
        report = run_doctor(node.bootstrap)
        if report["examined"]["sampled_records"] <= 100:
            return "too few records"
        equal([f for f in report["findings"] if f["pitfall"] not in SLOW_CONSUMER_PITFALLS], [], "false positives")
        return report["findings"]

    start(sys.executable, PROGRAMS / "clients" / "healthy_clients.py", node.bootstrap)
    eventually(lambda: "Stable" in subprocess.run([moldau_binary(), "group", "list", "-b", node.bootstrap], stdout=subprocess.PIPE,
                                                  text=True).stdout, "the healthy consumers have joined their group")
    settle(healthy_client_findings)

    address = f"127.0.0.1:{node.port + 3}"
    start(moldau_binary(), "doctor", "--since", "30s", "--watch", "1s", "--metrics", address, "-b", node.bootstrap)
    start_pitfall_programs()
    settle(lambda: list(finding_errors(run_doctor(node.bootstrap, "--since", "30s")["findings"], target)))

    def missing_in_metrics():
        with urllib.request.urlopen(f"http://{address}/metrics", timeout=TIMEOUT) as response:
            metrics = response.read().decode()
        expected = ['moldau_doctor_finding{severity="warning",pitfall="hot partition",topic="clicks",partition="',
                    *(f'pitfall="{pitfall}"' for pitfall in PITFALLS)]
        return [text for text in expected if text not in metrics]

    settle(missing_in_metrics)
    while len(running) > 1:  # the healthy clients go on, or their group would have a lag
        with running.pop() as process:
            process.kill()
    start_pitfall_programs("cured")
    settle(lambda: run_doctor(node.bootstrap, "--since", "5s")["findings"])


def test_pitfalls(world):
    """The doctor finds each pitfall and its cause, with no false positives before, during or after."""
    check_pitfalls(world, "moldau")


def test_frozen_broker(world):
    """An unresponsive broker is reported, and the other brokers are still checked."""
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=3)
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
    check(any(s.startswith("Broker 2 is not responding") for s in summaries), f"broker 2 is reported: {summaries}")
    check(any("replication.factor=1" in s for s in summaries), f"the topic is checked: {summaries}")
    safe = [f["evidence"] for f in findings if f["summary"] == "Topic safe is written with acks=1"]
    check(safe and safe[0][0].endswith("client ids: moldau-cli"), f"the acks=1 producer is reported: {findings}")


def test_missing_share_coordinator(world):
    """A broker that waits for a stopped share coordinator is not blamed."""
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=2)
    first, second = cluster.brokers
    for broker in cluster.brokers:
        broker.properties |= {"offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1"}
    cluster.start()
    for topic, broker in {"jobs": 1, "__consumer_offsets": 1, "__share_group_state": 2}.items():
        cluster.create_topic(topic, [[broker]])
    subprocess.run([moldau_binary(), "-b", first.bootstrap, "produce", "jobs"], check=True, text=True, input="accept 1\n")
    start_from_earliest(first, "workers")
    deliveries(first, "jobs", "workers", 1)
    second.stop()
    report = run_doctor(first.bootstrap)
    equal([f["summary"] for f in report["findings"] if f["summary"].startswith("Broker 1")], [], "findings about the running broker")
    check("share group state has no leader" in json.dumps(report), f"the report says what was not examined: {report}")
