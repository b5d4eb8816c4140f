"""A secured cluster that uses every feature of an earlier program is upgraded under load."""
import contextlib
import re
import subprocess

import pytest

from tests.harness import records, tiering
from tests.harness.certificates import Authority
from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.clients import Security
from tests.harness.history import of_kind
from tests.harness.node import moldau_binary
from tests.harness.traffic import Traffic, read, records_of

PASSWORD = "only-for-the-upgrade"
SMALL_SEGMENTS = "--set segment.ms=2s"
TOPICS = {
    "orders": "--set moldau.durable.acks=true", "copies": "", "clicks": "", "views": "", "jobs": "", "reminders": "",
    "reminders.scheduled": "--deliver-to reminders --set moldau.schedule.delay.ms=2000",
    "archive": f"{SMALL_SEGMENTS} --set remote.storage.enable=true --set local.retention.bytes=1",
    "profiles": f"{SMALL_SEGMENTS} --set cleanup.policy=compact --set min.cleanable.dirty.ratio=0.01",
}
# For each topic, its Java clients and its librdkafka clients. One more producer writes to each.
CLIENTS = {
    "orders": ([{"kind": "transactions"}, {"kind": "copier", "group": "copiers", "to": "copies"}], [{"kind": "reader"}]),
    "clicks": ([], [{"kind": "member", "group": "classic", "settings": {"session.timeout.ms": 30_000}}]),
    "views": ([], [{"kind": "member", "group": "consumer", "settings": {"group.protocol": "consumer"}}]),
    "jobs": ([{"kind": "worker", "group": "workers"}], []),
    "reminders.scheduled": ([], []),
    "archive": ([], [{"kind": "reader"}]),
}
KEYS = 20


def secure(node, authority, certificate):
    """Nodes have certificates, and applications have passwords. The plaintext listener is left to the test's own checks."""
    node.properties["listeners"] += f",CLIENT://{node.host}:{node.port + 3},BROKER://{node.host}:{node.port + 4}"
    node.properties |= {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CLIENT:SASL_SSL,CONTROLLER:SSL,BROKER:SSL", "inter.broker.listener.name": "BROKER",
        "ssl.keystore.location": certificate.both, "ssl.truststore.location": authority.certificate, "ssl.client.auth": "required",
        "sasl.enabled.mechanisms": "SCRAM-SHA-512", "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS;User:CN=localhost"}


@pytest.mark.earlier("requires --earlier PROGRAM")
def test_secured_upgrade(world):
    cluster, authority = world.new_cluster(controller=None, peers=0, brokers_under_test=3), Authority(world.directory / "authority")
    store, certificate = tiering.directory_store(world.directory / "store"), authority.issue("localhost")
    for node in cluster.brokers:
        secure(node, authority, certificate)
        node.program = world.options.earlier
        node.properties |= tiering.settings("moldau", store, metadata_replicas=3) | {
            "default.replication.factor": 3, "min.insync.replicas": 2, "share.coordinator.state.topic.num.partitions": 4, "log.cleaner.backoff.ms": 500,
            "broker.session.timeout.ms": 18_000, "moldau.balancer.enable": "true", "moldau.remote.backup.interval.ms": 2000}

    def moldau(program, arguments, lines=""):
        done = subprocess.run([program, "-b", cluster.bootstrap, *arguments.split()], input=lines, capture_output=True, text=True, timeout=TIMEOUT)
        check(done.returncode == 0, done)
        return done.stdout

    cluster.start()
    for command in (*(f"topic create {name} -p 3 {options}" for name, options in TOPICS.items()), "user add shop",
                    *(f"acl add shop Read Write --topic {name}" for name in TOPICS), "acl add shop All --group * --transactional-id *",
                    "quota set --user shop producer_byte_rate=10MB", "group alter workers --set share.auto.offset.reset=earliest"):
        moldau(world.options.earlier, command, f"{PASSWORD}\n")
    cluster.ensure_healthy()
    security = Security("SASL_SSL", authority.certificate, mechanism="SCRAM-SHA-512", username="shop", password=PASSWORD)
    servers = ",".join(f"{node.host}:{node.port + 3}" for node in cluster.brokers)

    def logged_in(topic, clients, login):
        return [client | {"name": f"{topic}-{client['kind']}", "bootstrap": servers, "settings": login | client.get("settings", {})} for client in clients]

    with contextlib.ExitStack() as running:
        traffic = {topic: running.enter_context(Traffic(cluster, topic, logged_in(topic, java, security.for_java()),
                                                        logged_in(topic, [{"kind": "producer"}, *librdkafka], security.for_librdkafka()), pause_ms=50))
                   for topic, (java, librdkafka) in CLIENTS.items()}
        profiles = running.enter_context(records.Input(cluster, lambda n: [("profiles", f"key-{n % KEYS}", str(n))], pause_s=0.05))
        eventually(lambda: tiering.local_segments(cluster.broker(1), "archive")[0] > 0, "records are only in the store")
        eventually(lambda: re.search(r"^profiles \d+ [1-9]", "".join(path.read_text() for path in cluster.broker(1).data.glob("cleaner-offset-checkpoint")), re.M),
                   "a log has been compacted")
        for node in cluster.brokers:
            cluster.ensure_healthy()
            node.stop()
            node.program = moldau_binary()
            for each in traffic.values():
                each.await_writes()
        cluster.ensure_healthy()
        moldau(moldau_binary(), "cluster features --release 4.4")
        for each in traffic.values():
            each.await_writes()
        logs, count = {topic: each.finish() for topic, each in traffic.items()}, profiles.finish()
        check(not of_kind(traffic["orders"].events(), "retries"), "a client saw an error that it does not retry automatically")

    equal(records_of(read(cluster, "copies")), records_of(logs["orders"]), "the records that were copied exactly once")
    settle(lambda: records_of(read(cluster, "reminders")) != records_of(logs["reminders.scheduled"]))
    equal(dict(records.committed(cluster, "profiles")), {f"key-{n % KEYS}": str(n) for n in range(count)}, "the compacted topic")
    check("producer_byte_rate" in moldau(moldau_binary(), "quota list"), "the quota is gone")
    for command in "backup now", "tiers verify --deep", "cluster status":
        moldau(moldau_binary(), command)
    equal([line for node in cluster.brokers for line in re.findall(r".*corrupt.*", node.log_file.read_text())], [], "reports of corruption")
