"""Fills a node that has a 512 MiB memory limit with groups, offsets, transactions or metadata, then sends requests
that read all of that state.
"""
import contextlib
import itertools
import json
import select
import subprocess

import crc32c
import pytest

from tests.faults.test_memory_limit import LIMIT, check_peak, commit, init_producer, wait_until_served
from tests.harness import messages, raw
from tests.harness.certificates import Authority
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import moldau_binary

RETRY, TOO_LARGE = "COORDINATOR_LOAD_IN_PROGRESS", "MESSAGE_TOO_LARGE"


@pytest.fixture
def node(world):
    world.shards = 2
    world.node = world.start_node(moldau_memory_limit_bytes=LIMIT, group_initial_rebalance_delay_ms=0, offsets_topic_num_partitions=8,
                                  group_consumer_session_timeout_ms=600_000, group_consumer_max_session_timeout_ms=600_000,
                                  group_share_session_timeout_ms=600_000, group_share_max_session_timeout_ms=600_000)
    world.create("topic", 200)
    for group in "abcdefgh":  # one group per coordinator
        eventually(lambda: not any(commit(world.node, group, [0])), "the coordinator is loaded")
    return world.node


def call(node, api, version, **request):
    return messages.call(node.port, api, version, request)


def command(node, *arguments):
    return subprocess.run([moldau_binary(), *arguments, "-b", node.bootstrap], capture_output=True, text=True)


def errors(parts):
    return {part.get("errorCode") for part in parts}


def send_concurrently(node, api, version, **request):
    """Sends the request on many connections that never read, then checks the node's peak memory."""
    before = node.metric("moldau_requests_total", api=api)
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(raw.Connection(node.port)) for _ in range(30)]
        for reader in readers:
            reader.send(messages.encode_request(api, version, request))
        wait_until_served(node, api, readers, before)
    check_peak(node)


def group_ids_for(coordinator):
    """Yields group ids that belong to this partition of __consumer_offsets."""
    ids = (f"{group:06}" for group in itertools.count())
    return (group for group in ids if sum(31 ** position * ord(digit) for position, digit in enumerate(reversed(group))) % 8 == coordinator)


def commit_until_alarm(node, groups, metadata):
    """Commits offsets for new groups until the memory alarm rejects a commit. Returns the group ids."""
    return list(itertools.takewhile(lambda group: not any(commit(node, group, range(200), metadata)), itertools.islice(groups, 1000)))


@pytest.mark.parametrize("kind", ["Consumer", "Share"])
def test_one_large_group(node, kind):
    topics = [f"{number:0240}" for number in range(2000)]
    for group, members in ("large", 40), ("small", 1):
        for member in range(members):
            equal(errors([call(node, f"{kind}GroupHeartbeat", 1, groupId=group, memberId=str(member), rebalanceTimeoutMs=1000,
                               subscribedTopicNames=topics, topicPartitions=[])]), {None}, "heartbeat error code")
    for group, error in ("large", TOO_LARGE), ("small", None):
        equal(errors(call(node, f"{kind}GroupDescribe", 1, groupIds=[group])["groups"]), {error}, f"the error for the {group} group")
    send_concurrently(node, f"{kind}GroupDescribe", 1, groupIds=["large"])


def test_many_classic_groups(node):
    groups = [f"group-{number}" for number in range(250)]
    for group in groups:
        joined = call(node, "JoinGroup", 3, groupId=group, sessionTimeoutMs=600_000, rebalanceTimeoutMs=600_000, protocolType="other",
                      protocols=[{"name": "p", "metadata": bytes(900_000)}])
        equal(call(node, "SyncGroup", 2, groupId=group, generationId=1, memberId=joined["memberId"]), {}, "the leader's SyncGroup response")
    equal(errors(call(node, "DescribeGroups", 5, groups=groups)["groups"]), {None, RETRY}, "DescribeGroups error codes")
    send_concurrently(node, "DescribeGroups", 5, groups=groups)


@pytest.mark.qualify("committing that many offsets takes up to a minute")
def test_retries_fetch_all_offsets(node):
    remaining = groups = [{"groupId": group, "topics": None} for group in commit_until_alarm(node, map(str, itertools.count()), "m" * 4000)]
    equal({group["lag"] for group in json.loads(node.http("/api/groups"))}, {0, None}, "known and unknown lags in the console")
    while remaining:
        fetched = call(node, "OffsetFetch", 8, groups=remaining)["groups"]
        equal({len(group["topics"][0]["partitions"]) for group in fetched if group.get("errorCode") != RETRY}, {200}, "offsets per group")
        remaining = [{"groupId": group["groupId"], "topics": None} for group in fetched if "errorCode" in group]
    send_concurrently(node, "OffsetFetch", 8, groups=groups)


def test_list_groups_with_long_ids(node):
    for number in range(3000):
        call(node, "JoinGroup", 4, groupId=f"{number:032000}", sessionTimeoutMs=600_000, protocolType="other", protocols=[{"name": "p"}])
    equal(call(node, "ListGroups", 5).get("errorCode"), TOO_LARGE, "error code for listing all groups")
    equal(call(node, "ListGroups", 5, statesFilter=["Stable"]), {}, "the stable groups")
    listed = command(node, "group", "list")
    check("0" * 100 in listed.stdout and "the list is incomplete" in listed.stderr, "the command did not print a partial list")
    send_concurrently(node, "ListGroups", 5)


def test_list_transactions_with_long_ids(node):
    for number in range(6000):
        eventually(lambda: init_producer(node, f"{number:<32000}") == 0, "the producer is initialized")
    equal(call(node, "ListTransactions", 2).get("errorCode"), TOO_LARGE, "error code for listing all transactions")
    listed = call(node, "ListTransactions", 2, transactionalIdPattern="12.. .*")["transactionStates"]
    equal(sorted(int(state["transactionalId"].strip()) for state in listed), [12, *range(120, 130), *range(1200, 1300)], "the ids that match")
    send_concurrently(node, "ListTransactions", 2)


@pytest.mark.parametrize("what", ["groups", "topic"])
@pytest.mark.qualify("committing that many offsets takes up to a minute")
def test_deleting_all_offsets_at_once(node, what):
    groups = [f"{number:01000}" for number in range(3000)]
    for group in groups:
        equal(commit(node, group, range(200)), {0}, "OffsetCommit error codes")
    if what == "groups":
        equal(errors(call(node, "DeleteGroups", 2, groupsNames=groups + list("abcdefgh"))["results"]), {None}, "DeleteGroups error codes")
    else:
        call(node, "DeleteTopics", 4, topicNames=["topic"], timeoutMs=60_000)
    eventually(lambda: "moldau_group_committed_offset{" not in node.http("/metrics"), "the offsets are gone")
    check_peak(node)


def test_group_configs_are_limited(node):
    def alter(first, operation):
        setting = {"name": "share.auto.offset.reset", "configOperation": operation, "value": "earliest"}
        return errors(call(node, "IncrementalAlterConfigs", 1, resources=[
            {"resourceType": 32, "resourceName": f"{number:030000}", "configs": [setting]} for number in range(first, first + 20)])["responses"])

    equal([alter(first, 0) for first in range(0, 140, 20)], [{None}] * 6 + [{"POLICY_VIOLATION"}], "IncrementalAlterConfigs error codes")
    equal((alter(0, 1), alter(120, 0)), ({None}, {None}), "error codes for removing some configs and adding others")


@pytest.mark.qualify("takes minutes")
def test_restart_with_many_producers(node, monkeypatch):
    monkeypatch.setattr(raw, "crc32c", crc32c.crc32c)
    records, producers = [raw.record()], itertools.count()
    header = raw.produce_frame("topic", 0, raw.batch(records), acks=1)[:-len(raw.batch(records))]
    with raw.Connection(node.port) as connection:
        for _ in range(4000):
            connection.send(b"".join(header + raw.batch(records, producer=(next(producers), 0, 0)) for _ in range(500)))
            if raw.ProduceResponse([connection.receive() for _ in range(500)][-1]).error:
                break
    check_peak(node)
    node.stop()
    node.start()
    eventually(lambda: errors(call(node, "DescribeProducers", 0, topics=[{"name": "topic", "partitionIndexes": [0]}])["topics"][0]["partitions"])
               == {TOO_LARGE}, "the producers are loaded")
    check_peak(node)


def test_long_share_group_id_is_rejected(node):
    for api, version in ("ShareGroupHeartbeat", 1), ("ShareFetch", 1), ("AlterShareGroupOffsets", 0):
        equal(errors([call(node, api, version, groupId="g" * 1001, memberId="m")]), {"INVALID_GROUP_ID"}, f"{api} error code")
    equal(errors([call(node, "ShareFetch", 1, groupId="g", memberId="m" * 256)]), {"INVALID_REQUEST"}, "the error for a long member id")


def test_memory_freed_by_one_shard_is_reused_by_another(node):
    groups = commit_until_alarm(node, group_ids_for(0), "m" * 3000)
    check("Broker 1 has a memory alarm" in command(node, "doctor").stdout, "the doctor does not report the alarm")
    call(node, "DeleteGroups", 2, groupsNames=[group for position, group in enumerate(reversed(groups)) if position % 20])
    eventually(lambda: node.metric("moldau_memory_alarm") == 0, "the alarm is cleared")
    check(len(commit_until_alarm(node, group_ids_for(1), "m" * 4000)) > 100, "the memory was not reused")
    check_peak(node)


def test_offsets_set_right_after_share_group_deletion_survive(node):
    def alter(group, partitions, offset):
        response = call(node, "AlterShareGroupOffsets", 0, groupId=group, topics=[
            {"topicName": "topic", "partitions": [{"partitionIndex": index, "startOffset": offset} for index in partitions]}])
        return errors(response["responses"][0]["partitions"]) == {None}

    def offset_of(group):
        description = call(node, "DescribeShareGroupOffsets", 1, groups=[{"groupId": group, "topics": [{"topicName": "topic", "partitions": [199]}]}])
        return description["groups"][0]["topics"][0]["partitions"][0].get("startOffset")

    groups = list(itertools.islice(group_ids_for(0), 200))
    for group in groups:
        eventually(lambda: alter(group, range(200), 1), "the offsets are set")
    equal(errors(call(node, "DeleteGroups", 2, groupsNames=groups)["results"]), {None}, "DeleteGroups error codes")
    check(alter(groups[-2], [199], 7), "the new offset is rejected")
    eventually(lambda: offset_of(groups[-1]) == -1, "the old state is gone")
    equal(offset_of(groups[-2]), 7, "the new offset")


def test_highest_memory_alarm_level(world, node):
    """Reaches the highest alarm level by filling a node's memory with offsets, then restarting it with a lower
    memory limit.
    """
    eventually(lambda: init_producer(node, "running") == 0, "the coordinator is loaded")
    producer = call(node, "InitProducerId", 1, transactionalId="running", transactionTimeoutMs=60_000)
    commit_until_alarm(node, group_ids_for(0), "m" * 4000)
    node.stop()
    tls_port = node.port + 3
    node.properties["listeners"] += f",SSL://127.0.0.1:{tls_port}"
    node.properties["listener.security.protocol.map"] += ",SSL:SSL"
    node.properties |= {"moldau.memory.limit.bytes": LIMIT // 2, "moldau.request.receive.timeout.ms": 3_600_000,
                        "ssl.keystore.location": Authority(world.directory / "authority").issue("localhost").both}
    node.start()
    eventually(lambda: node.metric("moldau_memory_alarm") == 3, "the alarm is at its highest level")
    eventually(lambda: errors(call(node, "DescribeTransactions", 0, transactionalIds=["running"])["transactionStates"]) == {None}, "the transaction coordinator is loaded")
    equal(errors([call(node, "AddOffsetsToTxn", 1, transactionalId="running", groupId="a", **producer)]), {RETRY}, "AddOffsetsToTxn error code")
    equal(raw.produce(node.port, "topic", raw.batch()).error, 0, "error code for an ordinary batch")
    with contextlib.suppress(ConnectionError):
        raw.round_trip(node.port, raw.produce_frame("topic", 0, bytes(24 << 20)))
    eventually(lambda: "bytes during a memory alarm" in node.output(), "a large frame is rejected")
    with contextlib.ExitStack() as stack:  # without the alarm, each shard has room for 128 handshakes
        unauthenticated = [stack.enter_context(raw.Connection(tls_port)) for _ in range(120)]
        check(select.select([each.socket for each in unauthenticated], [], [], TIMEOUT)[0], "no handshake was aborted")
