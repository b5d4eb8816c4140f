"""Sends every API, in its oldest and newest version, to nodes in every role, and compares the responses with Apache Kafka's.

    layouts   equal: four nodes that are brokers and controllers. dedicated: four brokers, and two controllers with other files
    states    of broker 4: up, cordoned, stopped in order, killed
    roles     leader: broker 1, which is also every coordinator. follower: broker 2. other: broker 3, which has no replica
              active, standby: the controller listeners

rows.py has the requests. tests/data/golden/roles.txt has Apache Kafka's responses, without the fields that have their defaults
and without error messages; `--target kafka --record -n 0` writes it. tests/data/role_differences has those of Moldau that differ
on purpose.
"""
import itertools
import time

import pytest

from tests.default.roles import rows
from tests.default.roles.rows import AWAY, ROWS, TOPICS, Cell, Row
from tests.default.roles.table import BROKER_ROLES, CONTROLLER_ROLES, LAYOUTS, VERSIONS, read_table, table_text
from tests.harness import messages, raw
from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.node import DATA
from tests.harness.transcript import GOLDEN

RECORDED = GOLDEN / "roles.txt"
DIFFERENCES = DATA / "role_differences"

EVERY_NODE = {
    # Roles must not change because the machine is slow.
    "broker.session.timeout.ms": "30000", "controller.quorum.fetch.timeout.ms": "10000",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
    "min.insync.replicas": "2", "default.replication.factor": "3",
}
BROKERS = {
    "auto.create.topics.enable": "true", "num.io.threads": "12", "log.retention.bytes": "1000000000", "log.retention.ms": "-1",
    "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1",
}
DEDICATED_CONTROLLERS = {"num.io.threads": "4", "num.partitions": "3", "log.retention.bytes": "2000000000"}


class Table:
    """A cluster, and what it responds."""

    def __init__(self, world, layout):
        is_equal = layout == "equal"
        self.cluster = cluster = world.new_cluster(peers=0, guests=4, controller=None if is_equal else world.target, standby=not is_equal)
        self.layout, self.voters, self.away = layout, cluster.controllers or cluster.brokers, cluster.broker(AWAY)
        self.names = (f"new-{number}." for number in itertools.count())
        for node in cluster.brokers:
            node.properties.update({**EVERY_NODE, **BROKERS})
        for node in cluster.controllers:
            node.properties.update({**EVERY_NODE, **DEDICATED_CONTROLLERS})
        self.topic_ids, self.nodes, self.quorum_epoch, self.versions = {}, {}, 0, {}

    def start(self):
        """Starts the cluster, and creates what the rows read."""
        self.cluster.make_whole()
        self.find_roles()
        for role in self.nodes:
            offered = messages.call(self.port_of(role), "ApiVersions", 0, {})["apiKeys"]
            self.versions[role] = {messages.API_NAMES[api.get("apiKey", 0)]: (api.get("minVersion", 0), api.get("maxVersion", 0))
                                   for api in offered}
        for name, replicas in TOPICS.items():
            self.cluster.create_topic(name, [replicas])
        topics = messages.call(self.port_of("leader"), "Metadata", 12, {"topics": None})["topics"]
        self.topic_ids = {topic["name"]: topic["topicId"] for topic in topics}
        for row in (Row("Produce", acks=-1, records=raw.batch()), Row("Metadata", **rows.of_topic("automatic", bytes(16))),
                    Row("OffsetCommit", memberId="", committedOffset=1),
                    Row("InitProducerId", transactionTimeoutMs=rows.LONG_MS, producerId=-1),
                    Row("AlterShareGroupOffsets", groupId="share", startOffset=1)):
            self.achieve(row, "leader")

    def achieve(self, row, role):
        settle(lambda: "errorCode" in (response := self.response(row, role, "newest")) and response)

    def port_of(self, role):
        return self.nodes[role].port + (role in CONTROLLER_ROLES and self.layout == "equal")

    def find_roles(self):
        def quorum():
            request = {"topics": [{"topicName": "__cluster_metadata", "partitions": [{}]}]}
            described = messages.call(self.cluster.broker(1).port, "DescribeQuorum", 0, request) or {}
            return [p for topic in described.get("topics", ()) for p in topic["partitions"] if "errorCode" not in p]

        [partition] = eventually(quorum, "the quorum has a leader")
        self.quorum_epoch = partition["leaderEpoch"]
        active, standby, *_ = sorted(self.voters, key=lambda node: node.number != partition["leaderId"])
        self.nodes = {**dict(zip(BROKER_ROLES, self.cluster.brokers)), "active": active, "standby": standby}

    def states(self):
        """Brings broker 4 into each state in turn, and yields its name."""
        def cordon(value):
            self.nodes["away"] = self.away
            self.versions["away"] = self.versions["leader"]
            self.achieve(Row("IncrementalAlterConfigs", resourceType=rows.BROKER, resourceName=rows.OWN_ID, name="cordoned.log.dirs",
                             value=value), "away")
            wide = rows.new_topic(assignments=[], replicationFactor=4, validateOnly=True)
            eventually(lambda: ("errorCode" in self.response(wide, "leader", "newest")) == bool(value), "the controller knows the cordon")

        def await_fencing():
            settle(lambda: [broker for broker in self.cluster.awake() if AWAY in self.cluster.look(broker).brokers])

        yield "up"
        cordon("*")
        yield "cordoned"
        cordon("")
        self.away.stop()
        await_fencing()
        yield "stopped"
        self.cluster.make_whole()
        self.away.kill()
        await_fencing()
        yield "killed"

    def places(self):
        """Yields (row, role, version) for all that is asked in one state."""
        for row, role, version in itertools.product(ROWS, BROKER_ROLES + CONTROLLER_ROLES, VERSIONS):
            if role in row.at and row.api in self.versions[role]:
                yield row, role, version

    def send(self, row, role, version, cell):
        oldest, newest = self.versions[role][row.api]
        # Produce is offered from version 0 on, but not served.
        number = newest if version == "newest" else max(oldest, messages.schema_of(row.api, "request").versions.low)
        return messages.call(self.port_of(role), row.api, number, row.request(number, cell))

    def response(self, row, role, version):
        """Returns the text of a response."""
        cell = Cell(self.nodes[role], next(self.names), self.topic_ids, self.quorum_epoch)
        if row.before:
            self.send(row.before, "active", "newest", cell)
        response = self.send(row, role, version, cell)
        if row.after:
            self.send(row.after, "active", "newest", cell)
        return "closed" if response is None else self.text_of(response, "", row, role, cell) or "{}"

    def text_of(self, value, name, row, role, cell):
        """Returns the text of the field `name`, without what differs between runs. Empty if nothing is left."""
        if isinstance(value, dict):
            if any(isinstance(v, str) and v.startswith("new-") and v != cell.new for v in value.values()):
                return ""  # what other requests have created
            fields = ((key, self.text_of(v, key, row, role, cell)) for key, v in value.items()
                      if not key.lower().endswith("errormessage") and key not in row.ignore)
            text = " ".join(f"{key}={text}" for key, text in fields if text)
            return f"{{{text}}}" if text or not row.only else ""
        if isinstance(value, list):
            texts = [text for each in value if (text := self.text_of(each, name, row, role, cell))]
            return f"[{' '.join(texts if name == 'replicaNodes' else sorted(texts))}]" if texts else ""
        if row.only and name not in row.only or value is None or name == "clusterId":
            return ""
        if name == "port" and value > 0:
            return f"+{value - self.cluster.port}"
        if name == "controllerId" and role in BROKER_ROLES and value > 0:
            return "RUNNING" if self.cluster.broker(value).running() else str(value)  # Apache Kafka draws one
        if name == "controllerId" or name == "leaderId" and row.values.get("topicName") == "__cluster_metadata":
            return "ACTIVE" if value == self.nodes["active"].number else str(value)
        if isinstance(value, bytes):
            return next((f"ID({topic})" for topic, known in self.topic_ids.items() if known == value), f"{len(value)}B")
        if name == "resourceName" and row.values.get(name) is not None and value == rows.value_of(row.values[name], cell):
            return "ASKED"
        return {cell.new: "NEW", str(cell.node.data): "DIRECTORY", "127.0.0.1": "", "": '""'}.get(value, str(value))

    def responses(self, state, places):
        self.find_roles()
        return {(row.name, self.layout, state, role, version): self.response(row, role, version) for row, role, version in places}


def record(table):
    cells = {}
    for state in table.states():
        earlier, seen = None, table.responses(state, table.places())
        for _ in range(5):  # until every node has applied everything
            time.sleep(2)
            earlier, seen = seen, table.responses(state, table.places())
            if seen == earlier:
                break
        equal(table_text(dict(seen.items() - earlier.items())), "", "responses that keep changing")
        cells.update(seen)
    known = read_table(RECORDED) if RECORDED.exists() else {}
    every = [(row, layout, *rest) for row, _, *rest in cells for layout in LAYOUTS]
    RECORDED.write_text(table_text({cell: text for cell in every if (text := cells.get(cell) or known.get(cell))}))


def compare(table, state, wanted):
    """A node may not have applied the last change yet, so a request with a wrong response is repeated."""
    places, deadline = list(table.places()), time.monotonic() + TIMEOUT
    while places:
        seen = table.responses(state, places)
        wrong = {cell: text for cell, text in seen.items() if text != wanted.get(cell)}
        places = [place for place, cell in zip(places, seen) if cell in wrong]
        expected = {cell: wanted.get(cell, "not recorded") for cell in wrong}
        check(not wrong or time.monotonic() < deadline, f"with broker 4 {state}, wanted\n{table_text(expected, True)}\nseen\n{table_text(wrong, True)}")
        time.sleep(0.05)


@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_api_at_every_role(world, layout):
    table = Table(world, layout)
    table.start()
    offered = {(role, api) for role in BROKER_ROLES + CONTROLLER_ROLES for api in table.versions[role]}
    equal(offered - {(role, row.api) for row, role, _ in table.places()}, set(), "APIs without a row")
    if world.options.record:
        return record(table)
    wanted = read_table(RECORDED) | (read_table(DIFFERENCES) if world.target == "moldau" else {})
    for state in table.states():
        compare(table, state, wanted)
