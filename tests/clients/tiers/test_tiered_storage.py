"""Tiered storage with real processes, stores and clients. The rules are tested on the simulated runtime, in src/tiers."""
import os
import shlex
import subprocess

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.clients.tiers.test_object_stores import S3_SERVERS
from tests.harness import tiering
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import ROOT, moldau_binary
from tests.harness.object_stores import DirectoryStore, Garage
from tests.harness.pages import commands
from tests.harness.records import FAST_RECONNECT, committed, write
from tests.harness.store_proxy import StoreProxy
from tests.harness.tiering import local_segments

TOPIC = "history"
MIB = 1 << 20


def start_node(world, settings, segment_bytes=MIB):
    world.node = world.start_node(tiering.settings("moldau", settings, metadata_partitions=2))
    world.create(TOPIC, remote_storage_enable="true", segment_bytes=segment_bytes, local_retention_bytes=1, retention_ms=-1)
    return world.node


def fill(node, mebibytes):
    """Returns the values."""
    values = [f"{number:08}".ljust(64 << 10, "x") for number in range(16 * mebibytes)]
    write(node, TOPIC, values)
    return values


def offload(node):
    eventually(lambda: len(local_segments(node, TOPIC)) == 1, "only the active segment is local")


def check_history(node, values):
    check([value for _, value in committed(node, TOPIC)] == values, "the records from offset 0 differ from those written")


@pytest.mark.parametrize("kind", (DirectoryStore, *S3_SERVERS))
def test_history_survives_a_kill_and_expires(world, kind):
    store = kind(world).start()
    node = start_node(world, store.settings() | tiering.SHORT_BACKUP, segment_bytes=10 * MIB)
    values = fill(node, 32)
    eventually(lambda: store.list(TOPIC), "the first object is uploaded")
    node.kill()
    node.start()
    offload(node)
    check_history(node, values)
    # What the kill interrupted is removed too.
    subprocess.run([moldau_binary(), "-b", node.bootstrap, "topic", "alter", TOPIC, "--set", "retention.bytes=1"], check=True)
    eventually(lambda: not store.list(TOPIC), "retention has deleted all objects")


def test_requests_for_a_segment_of_64_mib(world):
    proxy = StoreProxy(world, Garage(world).start())
    node = start_node(world, {**proxy.settings(), "moldau.remote.backup.interval.ms": "0"}, segment_bytes=64 * MIB)
    eventually(lambda: proxy.store.list("moldau/owners/"), "the cluster owns the prefix")
    proxy.reset_counts()
    values = fill(node, 65)
    offload(node)
    equal(proxy.requests["PUT"], 3, "requests that upload the segment")
    segment_bytes = proxy.bytes["PUT"]
    proxy.reset_counts()
    proxy.delay_seconds = 0.7  # longer than a fetch waits
    check_history(node, values)
    check(proxy.requests["GET"] <= 10, f"reading took {proxy.requests['GET']} requests")
    equal(proxy.bytes["GET"], segment_bytes, "bytes downloaded")


@pytest.mark.parametrize("mistake, advice", [("moldau.remote.store.secret.access.key", "secret.access.key"), ("moldau.remote.store", "bucket")])
def test_misconfiguration_is_reported_and_loses_nothing(world, mistake, advice):
    store = Garage(world).start()
    wrong = {"moldau.remote.store": "s3://missing/", "moldau.remote.store.secret.access.key": "fedcba9876543210" * 4}[mistake]
    node = start_node(world, {**store.settings(), mistake: wrong})
    values = fill(node, 3)
    eventually(lambda: f"tiered storage: uploading {TOPIC}-0" in node.output(1000), "the error is logged")
    check(advice in node.output(1000), f"the log does not mention {advice}:\n{node.output()}")
    eventually(lambda: node.metric("moldau_remote_upload_lag_bytes", topic=TOPIC) >= MIB, "the upload lag is reported")
    equal(local_segments(node, TOPIC)[0], 0, "the first local segment")

    node.stop()
    node.properties |= store.settings()
    node.start()
    offload(node)
    check_history(node, values)
    described = world.tool("kafka-configs", "--describe", "--all", "--broker", "1").ok()
    visible = node.log_file.read_bytes() + described.encode() + b"".join(store.get(key) or b"" for key in store.list())
    for secret in (store.secret_access_key, "fedcba9876543210" * 4):
        check(secret.encode() not in visible, "a secret is in the log, the bucket or DescribeConfigs")


def test_a_consumer_waits_for_the_store_instead_of_skipping(world):
    store = DirectoryStore(world).start()
    node = start_node(world, store.settings())
    fill(node, 3)
    offload(node)
    store.stop()
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "reader", "auto.offset.reset": "latest", **FAST_RECONNECT})
    world.callback(consumer.close)
    consumer.assign([TopicPartition(TOPIC, 0, 0)])
    received = []

    def poll():
        received.extend(message.offset() for message in consumer.consume(100, 0.1) if not message.error())
        return received

    eventually(lambda: not poll() and node.metric("moldau_remote_read_errors_total") > 0, "a read has failed")
    producer = Producer({"bootstrap.servers": node.bootstrap})
    producer.produce(TOPIC, "produced while the store is down")
    equal(producer.flush(TIMEOUT), 0, "unacknowledged records")
    store.start()
    eventually(lambda: len(poll()) >= 49, "the consumer has all records")
    equal(received, list(range(49)), "the offsets received")


def test_a_node_stops_although_its_directory_hangs(world):
    store = DirectoryStore(world).start()
    node = start_node(world, store.settings())
    fill(node, 2)
    offload(node)
    hanging = store.directory / next(key for key in store.list(TOPIC) if key.endswith(".log"))
    hanging.unlink()
    os.mkfifo(hanging)  # opening it blocks, as on a mount whose server is gone
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "reader", **FAST_RECONNECT})
    world.callback(consumer.close)
    consumer.assign([TopicPartition(TOPIC, 0, 0)])
    eventually(lambda: node.metric("moldau_remote_cache_size_bytes") > 0, "the download has started")
    node.stop()


def test_a_share_group_works_off_remote_records(world):
    node = start_node(world, DirectoryStore(world).start().settings())
    values = fill(node, 3)
    offload(node)
    world.tool("kafka-configs", "--alter", "--group", "workers", "--add-config", "share.auto.offset.reset=earliest").ok()
    consumed = world.tool("kafka-console-share-consumer", "--topic", TOPIC, "--group", "workers", "--max-messages", str(len(values))).ok()
    equal(sorted(line[:8] for line in consumed.splitlines()), [value[:8] for value in values], "the records delivered")


def test_commands_of_the_manual(world):
    """Each command succeeds and prints the documented output, if any."""
    page = (ROOT / "docs" / "tiered-storage.md").read_text()
    check("moldau.remote.store=/srv/history\n" in page, "the page does not show the setting")
    store = DirectoryStore(world).start()
    node = world.start_node(store.settings() | tiering.SHORT_BACKUP)
    (world.directory / "moldau").symlink_to(moldau_binary().resolve())
    environment = {**os.environ, "PATH": f"{world.directory}:{os.environ['PATH']}", "MOLDAU_BOOTSTRAP_SERVER": node.bootstrap}
    for command, expected in commands(page):
        command = command.replace("/srv/history", shlex.quote(str(store.directory)))
        if command.startswith("ls "):
            eventually(lambda: local_segments(node, "events")[0] > 0, "a segment is only in the store")
        result = subprocess.run(["bash", "-o", "pipefail", "-c", command], env=environment, stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, timeout=TIMEOUT)
        equal((result.returncode, expected and result.stdout), (0, expected), f"exit code and output of {command}\n{result.stderr}")
    eventually(lambda: not store.list("events"), "switching tiering off has deleted the objects")
