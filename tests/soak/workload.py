"""The topics and clients of the soak. tests/programs/clients/README.md describes the kinds of client."""
import dataclasses

LIBRARIES = ("java", "librdkafka", "franz-go")
PARTITIONS = 6
DELAY_MS = 3000  # of the schedule topic
KEYS, DELETE_EVERY = 20, 7  # of the compacted topic

# Hours of a topic's life pass in minutes.
SHORT_SEGMENTS = "--set segment.ms=30s --set file.delete.delay.ms=10s"
TIERED = f"{SHORT_SEGMENTS} --set remote.storage.enable=true --set local.retention.ms=30s --set retention.ms=-1"
TOPICS = {
    "orders": TIERED,
    "totals": "",  # written by Totals.java
    "payments": TIERED,
    "clicks": SHORT_SEGMENTS,
    "jobs": "",
    "profiles": f"{SHORT_SEGMENTS} --set cleanup.policy=compact --set min.cleanable.dirty.ratio=0.1 --set delete.retention.ms=5m",
    "reminders": "",
    "reminders.scheduled": f"--deliver-to reminders --set moldau.schedule.delay.ms={DELAY_MS}",
    "archive": TIERED,
    "devices": SHORT_SEGMENTS,  # sleeps between two records
}
SLEEP_MS = 100
GROWING_TOPICS = ("clicks", "jobs")  # all their clients notice added partitions

# In addition to the short request timeouts of the client programs.
SETTINGS = {
    "java": {"metadata.max.age.ms": 10_000, "transaction.timeout.ms": 20_000, "max.poll.interval.ms": 60_000, "max.block.ms": 600_000},
    "librdkafka": {"topic.metadata.refresh.interval.ms": 10_000, "socket.connection.setup.timeout.ms": 10_000,
                   "transaction.timeout.ms": 20_000, "max.poll.interval.ms": 60_000},
}


@dataclasses.dataclass
class Client:
    library: str
    kind: str
    topic: str
    group: str = ""
    options: dict = dataclasses.field(default_factory=dict)
    settings: dict = dataclasses.field(default_factory=dict)

    @property
    def user(self):
        return self.group or f"{self.topic}-{self.kind}"

    @property
    def name(self):
        return f"{self.user}-{self.library}"

    @property
    def application(self):
        """What must make progress on every partition: a group as a whole, or else this client."""
        return self.group or self.name

    @property
    def is_writer(self):
        return self.kind in ("producer", "transactions")

    def rights(self):
        """Returns the arguments of `moldau acl add USER`."""
        if self.is_writer:
            return f"write --topic {self.topic}" + f" --transactional-id {self.name}" * (self.kind == "transactions")
        # librdkafka looks up a group even if it never joins one.
        return f"read --topic {self.topic} --group {self.group or 'none'}"


def clients_of(layout):
    clients = [Client(library, kind, topic) for library in LIBRARIES
               for kind, topic in (("producer", "orders"), ("reader", "orders"), ("transactions", "payments"), ("reader", "payments"))]
    clients += [
        Client("franz-go", "reader", "totals"),
        Client("java", "producer", "clicks"),
        *(Client(library, "member", "clicks", "classic", settings={"session.timeout.ms": 20_000}) for library in LIBRARIES),
        Client("franz-go", "producer", "jobs"),
        Client("librdkafka", "producer", "profiles", options={"keys": KEYS, "delete_every": DELETE_EVERY}),
        Client("java", "producer", "reminders.scheduled"),
        Client("librdkafka", "reader", "reminders"),
        Client("franz-go", "producer", "archive", options={"age_ms": 40 * 86_400_000, "pause_ms": 500}),
        Client("franz-go", "reader", "archive"),
        Client("java", "producer", "devices", options={"pause_ms": 500}),
        Client("librdkafka", "reader", "devices"),
    ]
    if not layout.has_old_features:  # Kafka 3.9 has neither kind of group
        clients += [Client(library, "member", "clicks", "consumer", settings={"group.protocol": "consumer"}) for library in ("java", "librdkafka")]
        clients += [Client(library, "worker", "jobs", "workers") for library in ("java", "franz-go")]
    return clients
