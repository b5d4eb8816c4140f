"""`moldau dev` with several nodes, its faults, and the Python wheel."""
import os
import pathlib
import subprocess
import sys
import time
import urllib.request

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.command import as_json, moldau, run
from tests.harness.dev_cluster import DevCluster
from tests.harness.messages import call
from tests.harness.node import ROOT, moldau_binary

pytestmark = pytest.mark.moldau_only("starts the moldau binary directly")


def send(cluster, value, **settings):
    """Returns the error, if any."""
    producer, errors = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0} | {k.replace("_", "."): v for k, v in settings.items()}), []
    producer.produce("orders", value, partition=0, on_delivery=lambda error, _: errors.append(error))
    producer.flush(TIMEOUT)
    return errors[0]


def values(cluster):
    return moldau(cluster, "consume orders:0 -e").stdout.split()


def first_partition(cluster):
    return as_json(cluster, "topic describe orders")["partitions"][0]


def test_nodes():
    with DevCluster("--nodes", "3", "--topic", "orders:6", "--console") as cluster:
        with urllib.request.urlopen(cluster.process.stdout.readline().strip() + "/api/topics", timeout=TIMEOUT) as response:
            check(b"orders" in response.read(), "the console lists the topic")
        equal([len(partition["isr"]) for partition in as_json(cluster, "topic describe orders")["partitions"]], [3] * 6, "the ISR sizes")
        for node, verb in ((2, "stop"), (3, "kill")):
            cluster.fault(f"move-leader orders:0 --to {node}")
            eventually(lambda: first_partition(cluster)["leader"] == node, "the leader has moved")
            cluster.fault(f"{verb} {node}")
            equal(send(cluster, verb), None, "the error without the leader")
            cluster.fault(f"start {node}")
            eventually(lambda: len(first_partition(cluster)["isr"]) == 3, "the node is back in sync")
        equal(values(cluster), ["stop", "kill"], "the records")
        children = pathlib.Path(f"/proc/{cluster.process.pid}/task/{cluster.process.pid}/children").read_text().split()
        equal(len(children), 3, "the node processes")
    equal([pid for pid in children if pathlib.Path(f"/proc/{pid}").exists()], [], "the nodes that are left")


def test_responses():
    with DevCluster("--topic", "orders") as cluster:
        cluster.fault("lose Produce")
        equal(send(cluster, "twice"), None, "the error")
        cluster.fault("lose Produce")
        equal(send(cluster, "once", enable_idempotence=True), None, "the error")
        cluster.fault("error Produce NOT_ENOUGH_REPLICAS --always")
        equal(send(cluster, "never", retries=2).code(), KafkaError.NOT_ENOUGH_REPLICAS, "the error")
        cluster.fault("clear")
        cluster.fault("delay Produce 500ms")
        began = time.monotonic()
        equal(send(cluster, "late"), None, "the error")
        check(time.monotonic() - began >= 0.5, "the response is delayed")
        equal(values(cluster), ["twice", "twice", "once", "late"], "the records")

        consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})
        cluster.fault("error Fetch TOPIC_AUTHORIZATION_FAILED")
        consumer.subscribe(["orders"])
        equal(consumer.poll(TIMEOUT).error().code(), KafkaError.TOPIC_AUTHORIZATION_FAILED, "the error of the fetch")
        cluster.fault("error OffsetCommit OFFSET_METADATA_TOO_LARGE")
        with pytest.raises(KafkaException, match="OFFSET_METADATA_TOO_LARGE"):
            consumer.commit(consumer.poll(TIMEOUT), asynchronous=False)
        consumer.close()


def test_doctor_without_records():
    with DevCluster("--topic", "orders") as cluster:
        send(cluster, "x")
        for fault in ("error Fetch KAFKA_STORAGE_ERROR", "lose Fetch"):
            cluster.fault(f"{fault} --always")
            check("cannot read its records" in moldau(cluster, "doctor", code=11).stdout, f"the doctor notices {fault}")
            cluster.fault("clear")


def test_every_error():
    """Clients retry many errors in silence, so these requests are sent by hand."""
    partitions = {"topics": [{"name": "orders", "partitions": [{}]}]}
    requests = {"Produce": (9, {"acks": 1, "topicData": [{"name": "orders", "partitionData": [{}]}]}),
                "Fetch": (12, {"topics": [{"topic": "orders", "partitions": [{}]}]}),
                "ListOffsets": (6, partitions), "OffsetCommit": (8, partitions), "TxnOffsetCommit": (3, partitions), "OffsetFetch": (7, {}),
                "ShareGroupHeartbeat": (1, {}), "ShareFetch": (1, {}), "ShareAcknowledge": (1, {})}
    with DevCluster("--topic", "orders") as cluster:
        refusal = cluster.fault("error Metadata NOT_CONTROLLER", code=2).stderr
        apis = refusal.split("Use one of ")[1].strip().rstrip(".").split(", ")
        check(set(requests) <= set(apis), f"the APIs that take an error: {apis}")
        for api in apis:
            cluster.fault(f"error {api} POLICY_VIOLATION")
            port, request = int(cluster.bootstrap.split(":")[1]), requests.get(api, (1, {}))
            equal(["POLICY_VIOLATION" in str(call(port, api, *request)) for _ in range(2)], [True, False],
                  f"whether two responses to {api} have the error")


def test_killed_while_starting():
    with subprocess.Popen([moldau_binary(), "dev", "--nodes", "3"], stdout=subprocess.PIPE) as supervisor:
        children = pathlib.Path(f"/proc/{supervisor.pid}/task/{supervisor.pid}/children")
        while supervisor.poll() is None and not children.read_text():
            pass
        supervisor.kill()
        supervisor.communicate(timeout=TIMEOUT)  # the nodes keep the pipe open for as long as they run
        equal(supervisor.returncode, -9, "the exit code of the supervisor")


def test_bad_input(world):
    check("has no faults on demand" in moldau(world, "fault lose Produce", code=1).stderr, "a server refuses faults")
    for arguments in ("--topic orders:0", "--nodes 3 --override log.dirs=/tmp/x", "--console --override moldau.http.listener=",
                      "--override no.such.key=1"):
        run(f"dev {arguments}", code=2)
    with DevCluster("--topic", "orders") as cluster:
        for arguments in ("stop 2", "lose Produse", "error Produce NO_SUCH", "error Metadata NOT_CONTROLLER", "delay Fetch soon", "lose Vote"):
            cluster.fault(arguments, code=2)
        check("no other in-sync replica" in cluster.fault("move-leader orders", code=1).stderr, "a single replica keeps its leader")


def test_wheel(tmp_path):
    """The example of the manual passes with the installed wheel."""
    subprocess.run([ROOT / "packaging" / "wheel", moldau_binary(), tmp_path], check=True)
    subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--no-index", "--target", tmp_path / "site", *tmp_path.glob("*.whl")], check=True)
    manual = (ROOT / "docs" / "testing.md").read_text()
    (tmp_path / "test_example.py").write_text(manual.partition("## pytest")[2].partition("```python\n")[2].partition("```")[0])
    environment = os.environ | {"PYTHONPATH": str(tmp_path / "site")}
    subprocess.run([sys.executable, "-m", "pytest", "-q", "test_example.py"], cwd=tmp_path, env=environment, check=True)
    subprocess.run([tmp_path / "site" / "bin" / "moldau", "--version"], env=environment, check=True)
