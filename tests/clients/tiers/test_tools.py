"""What `moldau topic describe`, `moldau doctor` and the console's API show of tiered storage."""
import json
import subprocess

from confluent_kafka import Consumer, Producer, TopicPartition

from tests.harness import tiering
from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.console import call_api, ok
from tests.harness.node import moldau_binary
from tests.harness.object_stores import DirectoryStore
from tests.harness.records import commit, write

MEBIBYTE = [b"x" * 16384] * 64


def moldau(world, *args):
    result = subprocess.run([moldau_binary(), *args, "-b", world.bootstrap], capture_output=True, text=True, timeout=TIMEOUT)
    check(result.stdout, f"moldau {args} exited with code {result.returncode}: {result.stderr}")
    return result.stdout


def offsets(world):
    return json.loads(moldau(world, "topic", "describe", "events", "--json"))["partitions"][0]


def findings(world, *options):
    return json.loads(moldau(world, "doctor", "--json", *options))["findings"]


def start_with_remote_records(world):
    """Returns the store. Only the active segment of the topic `events` is local."""
    store = DirectoryStore(world).start()
    world.node = world.start_node(tiering.settings("moldau", store.settings()))
    world.create("events", remote_storage_enable="true", segment_bytes=1 << 20, local_retention_bytes=0, retention_ms=-1)
    write(world.node, "events", MEBIBYTE * 4)
    eventually(lambda: len(tiering.local_segments(world.node, "events")) == 1, "the closed segments are only remote")
    return store


def test_tools_show_the_tiers_without_downloads(world):
    start_with_remote_records(world)
    node, (local_start,) = world.node, tiering.local_segments(world.node, "events")
    eventually(lambda: offsets(world)["local_start_offset"] == local_start, "the local start offset is shown")
    equal([offsets(world)[f"{name}_offset"] for name in ("start", "uploaded_end", "end")], [0, local_start, 256], "the offsets")
    equal(moldau(world, "topic", "describe", "events").splitlines()[-1].split(),
          [str(n) for n in (0, local_start, local_start, local_start, 0, 256 - local_start)], "the table of tiers")
    equal([topic["topic"] for topic in json.loads(moldau(world, "topic", "list", "--json"))], ["events"], "the users' topics")
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "replay"})
    commit(consumer, [TopicPartition("events", 0, 1)])
    consumer.close()

    downloaded = node.metric("moldau_remote_downloaded_bytes_total")
    equal([f for f in findings(world) if f["pitfall"] != "lag"], [], "the doctor's findings")
    (lag,) = ok(call_api(world, "groups/replay"))["partitions"]
    equal((lag["lag"], lag["remote"], lag["lag_seconds"] > 0), (255, True, True), "the group's lag")
    newest = ok(call_api(world, "topics/events/records?local=1&limit=1000"))
    equal((len(newest["records"]), newest["at_local_start"], newest["at_start"]), (256 - local_start, True, False), "the local records")
    check(node.metric("moldau_remote_downloaded_bytes_total") - downloaded < 100_000, "a tool has caused the download of a block")

    store = ok(call_api(world, "store"))
    equal(store["problems"], [], "the problems")
    equal([(p["topic"], p["log_size_bytes"]) for p in store["partitions"]],
          [("events", sum(path.stat().st_size for path in tiering.objects({"moldau.remote.store": store["location"]}, "events", ".log")))],
          "the stored bytes")
    dump = subprocess.run([moldau_binary(), "log", "dump", "-r", *node.data.glob("__remote_log_metadata-*/*.log")],
                          capture_output=True, text=True, timeout=TIMEOUT)
    check("RemoteLogSegmentMetadataRecord" in dump.stdout, f"the metadata records are not decoded: {dump.stdout[:500]}{dump.stderr}")


def test_doctor_accepts_old_timestamps_in_the_active_segment(world):
    world.node = world.start_node(tiering.settings("moldau", DirectoryStore(world).start().settings()))
    world.create("events", remote_storage_enable="true", segment_bytes=1 << 20, local_retention_ms=86_400_000, retention_ms=-1)
    producer = Producer({"bootstrap.servers": world.bootstrap, "batch.size": 100_000})
    for value in MEBIBYTE + MEBIBYTE[:32]:
        producer.produce("events", value, timestamp=1_000_000_000_000)
    equal(producer.flush(TIMEOUT), 0, "the unacknowledged records")
    eventually(lambda: offsets(world)["uploaded_end_offset"], "the closed segment is uploaded")
    eventually(lambda: [(f["severity"], f["summary"]) for f in findings(world, "--since", "1s") if f["pitfall"] == "stalled uploads"]
               == [("notice", "Topic events has old records that are not uploaded")], "the doctor only gives notice")


def test_doctor_reports_a_failing_store(world):
    store = start_with_remote_records(world)
    store.stop()
    write(world.node, "events", MEBIBYTE * 4)
    eventually(lambda: any(f["pitfall"] == "stalled uploads" and f["severity"] != "notice" and "/health" in f["cure"][0]
                           for f in findings(world, "--since", "2s")), "the doctor reports the uploads")
    eventually(lambda: any(str(store.directory) in problem for problem in ok(call_api(world, "store/problems"))),
               "the console shows the error")
    check(world.node.metric("moldau_remote_upload_lag_bytes") > 2 << 20, "the upload lag is not exported")
    store.start()
    settle(lambda: ok(call_api(world, "store/problems")))


def test_doctor_blames_an_open_transaction(world):
    start_with_remote_records(world)
    producer = Producer({"bootstrap.servers": world.bootstrap, "transactional.id": "slow", "transaction.timeout.ms": 900_000})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    producer.produce("events", MEBIBYTE[0])
    producer.flush(TIMEOUT)
    write(world.node, "events", MEBIBYTE * 4)
    eventually(lambda: any("An open transaction" in f["summary"] and "offset 256" in f["evidence"][0]
                           for f in findings(world, "--since", "2s")), "the doctor reports the transaction")
    producer.abort_transaction(TIMEOUT)
