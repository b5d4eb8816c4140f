"""Sends the oldest and newest version of every API to each role, and compares the responses with Apache Kafka's.

    layouts   equal: four combined-mode nodes
              dedicated: four brokers, and two controllers with a different static configuration
    states    of broker 4: up, cordoned, stopped (clean shutdown), killed
    roles     leader: broker 1, which also hosts every coordinator
              follower: broker 2
              other: broker 3, which has no replica
              active, standby: the controller listeners

rows.py defines the requests. tests/data/golden/roles.txt holds Apache Kafka's responses, without default-valued
fields and error messages; `--target kafka --record -n 0` regenerates it. tests/data/role_differences lists the
responses where Moldau differs on purpose.
"""
import itertools
import time

import pytest

from tests.default.roles import rows
from tests.default.roles.rows import VICTIM, ROWS, TOPICS, Cell, Row
from tests.default.roles.table import BROKER_ROLES, CONTROLLER_ROLES, LAYOUTS, VERSIONS, read_table, table_text
from tests.harness import messages, raw
from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.node import DATA
from tests.harness.transcript import GOLDEN

RECORDED = GOLDEN / "roles.txt"
DIFFERENCES = DATA / "role_differences"

COMMON_PROPERTIES = {
    # Long timeouts, so that roles do not change on a slow machine.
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
    """Runs a cluster and collects its responses."""

    def __init__(self, world, layout):
        is_combined = layout == "equal"
        self.cluster = cluster = world.new_cluster(peers=0, brokers_under_test=4, controller=None if is_combined else world.target, standby=not is_combined)
        self.layout, self.voters, self.victim = layout, cluster.controllers or cluster.brokers, cluster.broker(VICTIM)
        self.names = (f"new-{number}." for number in itertools.count())
        for node in cluster.brokers:
            node.properties.update({**COMMON_PROPERTIES, **BROKERS})
        for node in cluster.controllers:
            node.properties.update({**COMMON_PROPERTIES, **DEDICATED_CONTROLLERS})
        self.topic_ids, self.nodes, self.quorum_epoch, self.versions = {}, {}, 0, {}

    def start(self):
        """Starts the cluster and creates the resources that the rows read."""
        self.cluster.ensure_healthy()
        self.find_roles()
        for role in self.nodes:
            advertised = messages.call(self.port_of(role), "ApiVersions", 0, {})["apiKeys"]
            self.versions[role] = {messages.API_NAMES[api.get("apiKey", 0)]: (api.get("minVersion", 0), api.get("maxVersion", 0))
                                   for api in advertised}
        for name, replicas in TOPICS.items():
            self.cluster.create_topic(name, [replicas])
        topics = messages.call(self.port_of("leader"), "Metadata", 12, {"topics": None})["topics"]
        self.topic_ids = {topic["name"]: topic["topicId"] for topic in topics}
        for row in (Row("Produce", acks=-1, records=raw.batch()), Row("Metadata", **rows.topic_fields("automatic", bytes(16))),
                    Row("OffsetCommit", memberId="", committedOffset=1),
                    Row("InitProducerId", transactionTimeoutMs=rows.LONG_MS, producerId=-1),
                    Row("AlterShareGroupOffsets", groupId="share", startOffset=1)):
            self.send_until_success(row, "leader")

    def send_until_success(self, row, role):
        settle(lambda: "errorCode" in (response := self.response(row, role, "newest")) and response)

    def port_of(self, role):
        return self.nodes[role].port + (role in CONTROLLER_ROLES and self.layout == "equal")

    def find_roles(self):
        def quorum():
            request = {"topics": [{"topicName": "__cluster_metadata", "partitions": [{}]}]}
            description = messages.call(self.cluster.broker(1).port, "DescribeQuorum", 0, request) or {}
            return [p for topic in description.get("topics", ()) for p in topic["partitions"] if "errorCode" not in p]

        [partition] = eventually(quorum, "the quorum has a leader")
        self.quorum_epoch = partition["leaderEpoch"]
        active, standby, *_ = sorted(self.voters, key=lambda node: node.number != partition["leaderId"])
        self.nodes = {**dict(zip(BROKER_ROLES, self.cluster.brokers)), "active": active, "standby": standby}

    def states(self):
        """Brings broker 4 into each state in turn, and yields the name of that state."""
        def cordon(value):
            self.nodes["away"] = self.victim
            self.versions["away"] = self.versions["leader"]
            self.send_until_success(Row("IncrementalAlterConfigs", resourceType=rows.BROKER, resourceName=rows.OWN_ID, name="cordoned.log.dirs",
                                        value=value), "away")
            wide = rows.new_topic(assignments=[], replicationFactor=4, validateOnly=True)
            eventually(lambda: ("errorCode" in self.response(wide, "leader", "newest")) == bool(value), "the controller has applied the cordon change")

        def await_fencing():
            settle(lambda: [broker for broker in self.cluster.live_brokers() if VICTIM in self.cluster.metadata(broker).brokers])

        yield "up"
        cordon("*")
        yield "cordoned"
        cordon("")
        self.victim.stop()
        await_fencing()
        yield "stopped"
        self.cluster.ensure_healthy()
        self.victim.kill()
        await_fencing()
        yield "killed"

    def requests(self):
        """Yields (row, role, version) for every request to send in one state."""
        for row, role, version in itertools.product(ROWS, BROKER_ROLES + CONTROLLER_ROLES, VERSIONS):
            if role in row.at and row.api in self.versions[role]:
                yield row, role, version

    def send(self, row, role, version, cell):
        oldest, newest = self.versions[role][row.api]
        # ApiVersions advertises Produce from version 0, although the oldest versions are not supported.
        number = newest if version == "newest" else max(oldest, messages.schema_of(row.api, "request").versions.low)
        return messages.call(self.port_of(role), row.api, number, row.request(number, cell))

    def response(self, row, role, version):
        """Sends the row's request and returns the formatted response."""
        cell = Cell(self.nodes[role], next(self.names), self.topic_ids, self.quorum_epoch)
        if row.before:
            self.send(row.before, "active", "newest", cell)
        response = self.send(row, role, version, cell)
        if row.after:
            self.send(row.after, "active", "newest", cell)
        return "closed" if response is None else self.text_of(response, "", row, role, cell) or "{}"

    def text_of(self, value, name, row, role, cell):
        """Formats the field `name`, omitting values that vary between runs. Returns "" if nothing is left."""
        if isinstance(value, dict):
            if any(isinstance(v, str) and v.startswith("new-") and v != cell.new for v in value.values()):
                return ""  # created by another request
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
            return "RUNNING" if self.cluster.broker(value).running() else str(value)  # Apache Kafka picks a random broker
        if name == "controllerId" or name == "leaderId" and row.values.get("topicName") == "__cluster_metadata":
            return "ACTIVE" if value == self.nodes["active"].number else str(value)
        if isinstance(value, bytes):
            return next((f"ID({topic})" for topic, known in self.topic_ids.items() if known == value), f"{len(value)}B")
        if name == "resourceName" and row.values.get(name) is not None and value == rows.value_of(row.values[name], cell):
            return "ASKED"
        return {cell.new: "NEW", str(cell.node.data): "DIRECTORY", "127.0.0.1": "", "": '""'}.get(value, str(value))

    def responses(self, state, requests):
        self.find_roles()
        return {(row.name, self.layout, state, role, version): self.response(row, role, version) for row, role, version in requests}


def record(table):
    cells = {}
    for state in table.states():
        earlier, actual = None, table.responses(state, table.requests())
        for _ in range(5):  # repeat until two consecutive rounds agree
            time.sleep(2)
            earlier, actual = actual, table.responses(state, table.requests())
            if actual == earlier:
                break
        equal(table_text(dict(actual.items() - earlier.items())), "", "responses that keep changing")
        cells.update(actual)
    known = read_table(RECORDED) if RECORDED.exists() else {}
    all_cells = [(row, layout, *rest) for row, _, *rest in cells for layout in LAYOUTS]
    RECORDED.write_text(table_text({cell: text for cell in all_cells if (text := cells.get(cell) or known.get(cell))}))


def compare(table, state, expected):
    """Retries requests with unexpected responses, because a node may not have applied the latest metadata yet."""
    requests, deadline = list(table.requests()), time.monotonic() + TIMEOUT
    while requests:
        actual = table.responses(state, requests)
        mismatches = {cell: text for cell, text in actual.items() if text != expected.get(cell)}
        requests = [entry for entry, cell in zip(requests, actual) if cell in mismatches]
        expected_cells = {cell: expected.get(cell, "not recorded") for cell in mismatches}
        check(not mismatches or time.monotonic() < deadline, f"with broker 4 {state}, expected\n{table_text(expected_cells, True)}\nactual\n{table_text(mismatches, True)}")
        time.sleep(0.05)


@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_api_at_every_role(world, layout):
    table = Table(world, layout)
    table.start()
    advertised = {(role, api) for role in BROKER_ROLES + CONTROLLER_ROLES for api in table.versions[role]}
    equal(advertised - {(role, row.api) for row, role, _ in table.requests()}, set(), "APIs without a row")
    if world.options.record:
        return record(table)
    expected = read_table(RECORDED) | (read_table(DIFFERENCES) if world.target == "moldau" else {})
    for state in table.states():
        compare(table, state, expected)
