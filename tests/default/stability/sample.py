"""A small node with everything that Moldau stores. Each minor release leaves its files in tests/data/releases.

Nothing in it expires, so it can be opened on any date.
"""
import contextlib
import itertools
import json
import pathlib
import tarfile

from confluent_kafka import Consumer, Producer, TopicPartition

from tests.harness import messages, raw, tiering
from tests.harness.checks import TIMEOUT, equal, eventually
from tests.harness.command import run
from tests.harness.node import DATA
from tests.harness.records import commit
from tests.harness.transactions import Transactions

RELEASES = DATA / "releases"
TOPICS = "plain", "compacted", "transactional", "tiered", "sleeping", "scheduled", "delivered"
YEAR_2200_MS = 7_258_118_400_000
CENTURY_MS = 3_155_760_000_000
PASSWORD = "only-for-the-sample"
ACCEPT, RELEASE = 1, 2

SETTINGS = {
    "log.retention.ms": -1, "offsets.retention.minutes": CENTURY_MS // 60_000, "moldau.remote.backup.retention.ms": CENTURY_MS,
    "log.cleaner.delete.retention.ms": CENTURY_MS, "log.cleaner.backoff.ms": 100, "moldau.remote.backup.interval.ms": 3_600_000,
    "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
    "log.index.size.max.bytes": 4096, "moldau.journal.bytes": 1 << 20, "moldau.partition.sleep.ms": 500,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512", "moldau.retention.clock.jump.max.ms": -1,
}


class Sample:
    """An unstarted node, with its store beside its log directory. `release` is the one whose files it has, if any."""

    def __init__(self, world, release=None):
        self.world, self.node = world, world.new_node(SETTINGS)
        self.store, self.sasl_address = self.node.directory / "store", f"127.0.0.1:{self.node.port + 3}"
        self.node.properties |= tiering.settings("moldau", tiering.directory_store(self.store), metadata_partitions=1)
        for key in "listeners", "advertised.listeners":
            self.node.properties[key] += f",SASL_PLAINTEXT://{self.sasl_address}"
        self.node.properties["listener.security.protocol.map"] += ",SASL_PLAINTEXT:SASL_PLAINTEXT"
        if release:
            with tarfile.open(RELEASES / release / "files.tar.xz") as files:
                files.extractall(self.node.directory)
        self.node.command()  # writes server.properties

    def moldau(self, arguments, lines="", **options):
        """Returns the results of a command."""
        return [json.loads(line) for line in run(f"-b {self.node.bootstrap} --json {arguments}", lines, **options).stdout.splitlines()]

    def records(self, topic, isolation="read_committed"):
        return self.moldau(f"consume {topic} --from-beginning --until-end --raw -f json --isolation {isolation}")

    def restore(self, options=""):
        run(f"restore -c {self.node.properties_file} --read-only --accept-differences {options}")  # it has no SCRAM users

    # ---- writing

    def write(self, topic, records):
        """Writes one batch for each (key, value, *headers)."""
        producer = Producer({"bootstrap.servers": self.node.bootstrap, "linger.ms": 0})
        for key, value, *headers in records:
            producer.produce(topic, value, key, partition=0, headers=headers)
            equal(producer.flush(TIMEOUT), 0, "unacknowledged records")

    def fill(self):
        """Leaves the files as after a power loss. Returns what a later release must find in them."""
        self.node.start()
        small = "--set internal.segment.bytes=1024"
        for topic in ("plain -p 2", f"compacted {small} --set cleanup.policy=compact --set min.cleanable.dirty.ratio=0", "transactional",
                      f"tiered {small} --set remote.storage.enable=true --set local.retention.bytes=1", "sleeping", "delivered",
                      "scheduled --deliver-to delivered --set moldau.schedule.retention.ms=-1", "durable --set moldau.durable.acks=true"):
            self.moldau(f"topic create {topic}")
        for codec in "none", "gzip", "snappy", "lz4", "zstd":
            self.moldau(f"produce plain -K : -H codec={codec} -z {codec}", "a:1\nb:2\nd:3\n")
        early_point_ms = self.moldau("backup now")[0]["time_ms"]
        self.write("sleeping", [("key", "value")])
        self.write("tiered", [(None, f"{n:-<400}") for n in range(7)])
        self.write("compacted", [*((f"key-{n % 3}", f"{n:-<100}") for n in range(9)), ("key-0", None), ("last", "-" * 900)])
        self.write("scheduled", [("key", "due"), ("key", "pending", ("moldau.deliver.at", str(YEAR_2200_MS))), ("key", "due too")])
        transactions = Transactions(self.node.bootstrap, "shop")
        for end, value in (transactions.commit, "committed"), (transactions.abort, "aborted"), (transactions.commit, "committed too"):
            end("transactional", value)
        with contextlib.closing(Consumer({"bootstrap.servers": self.node.bootstrap, "group.id": "billing"})) as consumer:
            commit(consumer, [TopicPartition("plain", 0, 2), TopicPartition("tiered", 0, 5)])
        self.moldau("group alter workers --set share.auto.offset.reset=earliest --set moldau.share.retry.backoff.max.ms=1000")
        self.share_deliveries(RELEASE, ACCEPT, RELEASE, ACCEPT, ACCEPT, ACCEPT, ACCEPT)
        self.moldau("user add alice", f"{PASSWORD}\n")
        self.moldau("acl add alice --consumer --topic plain --group billing")
        self.moldau("quota set --user alice consumer_byte_rate=10MB")
        eventually(lambda: len(self.records("compacted")) == 4, "the log is compacted")
        eventually(lambda: len(tiering.local_segments(self.node, "tiered")) == 1, "the closed segments are only in the store")
        eventually(lambda: len(self.records("delivered")) == 2, "the due records are delivered")
        eventually(lambda: len(self.records("transactional")) == 2, "the last marker is written")
        self.moldau("backup now")
        contents = self.contents()
        eventually(lambda: not self.has_open_files("sleeping-0"), "the partition is asleep")
        self.node.stop()

        self.node.properties["moldau.partition.sleep.ms"] = CENTURY_MS  # a log is flushed before it sleeps
        self.node.start()
        segment = self.node.data / "durable-0" / f"{0:020}.log"
        eventually(lambda: self.write("durable", [("key", "flushed")]) or list(segment.parent.glob("*.cleaned")), "the log has joined the journal")
        flushed = segment.read_bytes()
        self.write("durable", [("key", "only in the journal")])
        journaled = self.records("durable")
        self.node.kill()
        segment.write_bytes(flushed)
        return {"contents": contents, "journaled": journaled, "early_point_ms": early_point_ms}

    def has_open_files(self, partition):
        with contextlib.suppress(FileNotFoundError):  # a descriptor was closed meanwhile
            return any(f"/{partition}/" in str(link.readlink()) for link in pathlib.Path(f"/proc/{self.node.process.pid}/fd").iterdir())
        return True

    def save(self, directory, expected):
        directory.mkdir(parents=True)
        (directory / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")
        with tarfile.open(directory / "files.tar.xz", "w:xz") as files:
            for name in "data", "store":
                files.add(self.node.directory / name, name)

    # ---- reading

    def contents(self):
        """Returns all that a restore point has too."""
        def own_settings(described):
            return {key: setting["value"] for key, setting in described["settings"].items() if setting["source"] in ("topic", "group")}

        def topic(name):
            (described,) = self.moldau(f"topic describe {name}")
            return {"id": described["id"], "settings": own_settings(described),
                    "pending": [partition["waiting"] for partition in described.get("schedule", {}).get("partitions", [])],
                    "records": sorted(self.records(name), key=lambda record: record["partition"])}

        billing, workers = self.moldau("group describe billing workers")
        return {"topics": {name: topic(name) for name in TOPICS}, "with aborted": self.records("transactional", "read_uncommitted"),
                "offsets": {partition["topic"]: partition["committed"] for partition in billing["partitions"]},
                "share group": own_settings(workers), "quotas": self.moldau("quota list")[0],
                "acls": sorted(self.moldau("acl list")[0], key=lambda acl: (acl["resource"], acl["operation"]))}

    def share_deliveries(self, *acknowledgements):
        """Fetches from `tiered` as the share group `workers`. Returns the delivery count of each acquired offset."""
        topic_id = messages.call(self.node.port, "Metadata", 12, {"topics": [{"name": "tiered"}]})["topics"][0]["topicId"]
        member, epochs, counts = "a-worker", itertools.count(), {}
        heartbeat = {"groupId": "workers", "memberId": member, "subscribedTopicNames": ["tiered"]}
        eventually(lambda: "errorCode" not in messages.call(self.node.port, "ShareGroupHeartbeat", 1, heartbeat), "the member has joined")
        with raw.Connection(self.node.port) as connection:
            def call(api, batches=(), **fields):
                connection.send(messages.encode_request(api, 1, {
                    "groupId": "workers", "memberId": member, "shareSessionEpoch": next(epochs), **fields,
                    "topics": [{"topicId": topic_id, "partitions": [{"acknowledgementBatches": list(batches)}]}]}))
                return [partition for topic in messages.decode_response(api, 1, connection.receive()).get("responses", []) for partition in topic["partitions"]]

            def has_all():
                for partition in call("ShareFetch", maxRecords=100, batchSize=100, maxBytes=1 << 20, maxWaitMs=100):
                    for acquired in partition.get("acquiredRecords", []):
                        offsets = range(acquired.get("firstOffset", 0), acquired.get("lastOffset", 0) + 1)
                        counts.update(dict.fromkeys(offsets, acquired["deliveryCount"]))
                return len(counts) >= len(acknowledgements)

            eventually(has_all, "the records are acquired")
            batches = [{"firstOffset": offset, "lastOffset": offset, "acknowledgeTypes": [kind]} for offset, kind in zip(sorted(counts), acknowledgements)]
            equal([partition.get("errorCode") for partition in call("ShareAcknowledge", batches)], [None], "the result of the acknowledgments")
        messages.call(self.node.port, "ShareGroupHeartbeat", 1, heartbeat | {"memberEpoch": -1})
        return counts
