"""The requests that test_roles.py sends to each role: one Row per request, and at least one per API.

A request is built from its schema. Each struct array gets one element. Each field gets the value of
`PARENT__NAME` or `NAME` in the row or in COMMON, or else its default. A value may be a function of the Cell. A
row's response must not depend on which rows were sent before, so any resource that a row creates is named NEW,
which is unique per request.
"""
import dataclasses
import struct

from tests.default.roles.table import BROKER_ROLES, CONTROLLER_ROLES
from tests.harness import messages, raw

VICTIM = 4  # the broker that is cordoned, stopped or killed
NO_NODE = 77
TOPIC, BROKER, LOGGER, GROUP = 2, 4, 8, 32  # config resource types
LONG_MS = 60_000
SOME_UUID = b"a made-up uuid.."

# Broker 1 leads every partition that it hosts, so it is the coordinator for everything.
TOPICS = {"read": [1, 2, VICTIM], "written": [1, 2, VICTIM], "lonely": [VICTIM], "wide": [1, 2, 3, VICTIM],
          "__consumer_offsets": [1, 2, VICTIM], "__transaction_state": [1, 2, VICTIM], "__share_group_state": [1, 2, VICTIM]}


@dataclasses.dataclass
class Cell:
    """The context that a request's values may depend on."""
    node: object  # the ClusterNode that receives the request
    new: str
    topic_ids: dict
    quorum_epoch: int


def NEW(cell):
    return cell.new


def OWN_ID(cell):
    return str(cell.node.number)


def OWN_DIRECTORY(cell):
    return str(cell.node.data)


def topic_fields(name, topic_id=None):
    return {"topics__name": name, "topicData__name": name, "topic": name, "topicName": name, "topicNames": lambda cell: [value_of(name, cell)],
            "topicId": topic_id or (lambda cell: cell.topic_ids[name])}


def group_fields(name):
    lists = dict.fromkeys(("groupIds", "groups", "groupsNames", "coordinatorKeys"), lambda cell: [value_of(name, cell)])
    return {"groupId": name, "key": name, **lists}


def value_of(value, cell):
    return value(cell) if callable(value) else value


COMMON = {**topic_fields("read"), **group_fields("group"), "partitions": [0], "partitionIndexes": [0], "timeoutMs": LONG_MS,
          "memberId": "member", "transactionalId": "transaction", "transactionalIds": ["transaction"], "producerId": 999_999}


class Row:
    def __init__(self, api, note="", *, at=BROKER_ROLES + CONTROLLER_ROLES, ignore="", only="", before=None, after=None, **values):
        """`at`: the roles to send the request to, if their listener supports the API.
        `ignore`, `only`: response fields to exclude from the comparison, or to restrict it to.
        `before`, `after`: setup and cleanup rows, sent to the active controller.
        """
        self.api, self.name, self.at, self.before, self.after = api, f"{api} {note}".strip(), at, before, after
        self.ignore, self.only, self.values = set(ignore.split()), set(only.split()), values

    def request(self, version, cell):
        codec = messages.Codec(self.api, "request", version)

        def build_struct(struct_name, parent):
            message = {}
            for field in codec.fields(struct_name):
                known = {**COMMON, **self.values}
                candidates = [value_of(known[key], cell) for key in (f"{parent}__{field.name}", field.name) if key in known]
                if field.is_struct and candidates and candidates[0] in (None, []):
                    message[field.name] = candidates[0]
                elif field.is_struct and field.tag is None and (field.default != "null" or candidates):
                    message[field.name] = [build_struct(field.base, field.name)] if field.is_array else build_struct(field.base, field.name)
                elif candidates and not field.is_struct:
                    message[field.name] = candidates[0]
            return message

        return build_struct(None, "")


def new_topic(note="", **values):
    return Row("CreateTopics", note, **{**topic_fields(NEW), "numPartitions": -1, "replicationFactor": -1, "configs": [], **values},
               ignore="topicId configs")


def alter_configs(note, resource_type, resource, name, value, **more):
    return [Row(api, note, resourceType=resource_type, resourceName=resource, configs__name=name, value=value, validateOnly=True, **more)
            for api in ("AlterConfigs", "IncrementalAlterConfigs")]


def enveloped(cell):
    return messages.encode_request("ListPartitionReassignments", 0, {"topics": []})[4:]


SINGLE_REPLICA, WRITTEN = topic_fields("lonely"), topic_fields("written")
NEW_TOPIC, NEW_GROUP = topic_fields(NEW, bytes(16)), group_fields(NEW)
CREATE_TOPIC = new_topic(brokerIds=[3])
DELETE_TOPIC = Row("DeleteTopics", **NEW_TOPIC)
UNREGISTER_CONTROLLER = Row("UnregisterController", controllerId=NO_NODE)
BY_NAME = {"topicId": bytes(16)}
FETCH = {"partitionMaxBytes": 1000, "forgottenTopicsData": []}
ACL = {"resourceType": 2, "resourceTypeFilter": 2, "principal": "User:reader", "principalFilter": "User:reader", "host": "*",
       "hostFilter": "*", "operation": 3, "permissionType": 3}
# The offsets and epochs of the metadata log differ between runs.
QUORUM = {**topic_fields("__cluster_metadata", bytes(15) + b"\1"), "clusterId": None, "only": "errorCode leaderId voteGranted"}
IN_EPOCH = {"currentLeaderEpoch": lambda cell: cell.quorum_epoch}
ENDPOINT = {"name": "CONTROLLER", "host": "127.0.0.1", "port": 1}
TO_VOTER = {**QUORUM, **ENDPOINT, "voterId": lambda cell: cell.node.number, "leaderId": NO_NODE, "replicaId": NO_NODE}
NEW_VOTER = {**QUORUM, **ENDPOINT, "voterId": NO_NODE, "voterDirectoryId": SOME_UUID}
NEW_MEMBER = {**NEW_GROUP, "rebalanceTimeoutMs": LONG_MS, "subscribedTopicNames": ["read"], "only": "errorCode memberId"}

ROWS = [
    # ---- records
    Row("Produce", **WRITTEN, acks=-1, records=raw.batch(), ignore="baseOffset"),
    Row("Produce", "to a partition hosted only on broker 4", **SINGLE_REPLICA, acks=-1, records=raw.batch()),
    Row("Fetch", **FETCH, at=BROKER_ROLES),
    Row("Fetch", "from a partition hosted only on broker 4", **FETCH, **SINGLE_REPLICA, at=BROKER_ROLES),
    Row("Fetch", "from the metadata log", **FETCH, **QUORUM, **IN_EPOCH, lastFetchedEpoch=0, at=CONTROLLER_ROLES),
    Row("ListOffsets", replicaId=-1, timestamp=-1),
    Row("ListOffsets", "with the debugging replica id", replicaId=-2, timestamp=-1),
    Row("OffsetForLeaderEpoch"),
    Row("DeleteRecords"),
    Row("DescribeProducers"),
    Row("AlterReplicaLogDirs", path=OWN_DIRECTORY),
    Row("DescribeLogDirs", ignore="totalBytes usableBytes"),

    # ---- topics and the cluster
    Row("Metadata", **BY_NAME),
    Row("Metadata", "for a partition hosted only on broker 4", **{**SINGLE_REPLICA, **BY_NAME}, ignore="brokers"),
    Row("Metadata", "that auto-creates a topic", **NEW_TOPIC, ignore="brokers", after=DELETE_TOPIC),
    Row("Metadata", "for an auto-created topic", **topic_fields("automatic", bytes(16)), only="partitionIndex"),
    Row("DescribeTopicPartitions"),
    Row("DescribeTopicPartitions", "for a partition hosted only on broker 4", **SINGLE_REPLICA),
    Row("DescribeCluster", "for brokers"),
    Row("DescribeCluster", "including fenced brokers", includeFencedBrokers=True, at=BROKER_ROLES),
    Row("DescribeCluster", "for controllers", endpointType=2),
    new_topic("with the defaults", assignments=[], validateOnly=True),
    new_topic("on every broker", assignments=[], replicationFactor=4, validateOnly=True),
    new_topic("assigned only to broker 4", brokerIds=[VICTIM], validateOnly=True),
    new_topic("with one replica on broker 4", brokerIds=[VICTIM, 3], validateOnly=True),
    Row("CreatePartitions", "on every broker", **topic_fields("wide"), count=2, assignments=None, validateOnly=True),
    Row("CreatePartitions", "with one replica on broker 4", count=2, brokerIds=[1, 2, VICTIM], validateOnly=True),
    Row("DeleteTopics", **NEW_TOPIC, before=CREATE_TOPIC, ignore="topicId", at=(*BROKER_ROLES, "active")),
    Row("DeleteTopics", "on a standby controller", **topic_fields("automatic", bytes(16)), at=["standby"], ignore="topicId"),
    Row("AlterPartitionReassignments", "that adds a replica on broker 4", **NEW_TOPIC, replicas=[3, VICTIM], before=CREATE_TOPIC, after=DELETE_TOPIC),
    Row("AlterPartitionReassignments", "that keeps a replica on broker 4", replicas=TOPICS["read"]),
    Row("ListPartitionReassignments", topics=True),
    Row("ElectLeaders"),
    Row("ElectLeaders", "unclean, for a partition hosted only on broker 4", **SINGLE_REPLICA, electionType=1),
    Row("UpdateFeatures", feature="group.version", maxVersionLevel=1, validateOnly=True),
    Row("UnregisterBroker", brokerId=NO_NODE),
    UNREGISTER_CONTROLLER,

    # ---- settings
    Row("DescribeConfigs", "for a topic", resourceType=TOPIC, resourceName="read", configurationKeys=["retention.bytes"]),
    Row("DescribeConfigs", "for the receiving node", resourceType=BROKER, resourceName=OWN_ID, configurationKeys=["num.io.threads"]),
    Row("DescribeConfigs", "for another node", resourceType=BROKER, resourceName=str(NO_NODE)),
    Row("DescribeConfigs", "for the receiving node's loggers", resourceType=LOGGER, resourceName=OWN_ID, configurationKeys=["root"]),
    Row("DescribeConfigs", "for a group", resourceType=GROUP, resourceName="group", configurationKeys=["consumer.session.timeout.ms"]),
    *alter_configs("for a topic", TOPIC, "read", "retention.ms", "-1"),
    *alter_configs("for a group", GROUP, "group", "consumer.session.timeout.ms", "50000"),
    *alter_configs("valid given the broker's static config", BROKER, OWN_ID, "num.io.threads", "20", at=BROKER_ROLES),
    *alter_configs("invalid given the broker's static config", BROKER, OWN_ID, "num.io.threads", "3", at=BROKER_ROLES),
    *alter_configs("that cordons the receiving node", BROKER, OWN_ID, "cordoned.log.dirs", OWN_DIRECTORY, at=BROKER_ROLES),
    *alter_configs("for the receiving node's max.connections", BROKER, OWN_ID, "max.connections", "1000"),
    *alter_configs("for broker 4", BROKER, str(VICTIM), "num.io.threads", "20", at=BROKER_ROLES),
    *alter_configs("for broker 1", BROKER, "1", "num.io.threads", "20", at=CONTROLLER_ROLES),
    *alter_configs("for an unknown node", BROKER, str(NO_NODE), "num.io.threads", "20"),
    Row("IncrementalAlterConfigs", "for the cluster-wide default", resourceType=BROKER, name="num.io.threads", value="20", validateOnly=True),
    Row("IncrementalAlterConfigs", "that cordons another node", resourceType=BROKER, name="cordoned.log.dirs", value="/none",
        resourceName=lambda cell: "2" if cell.node.number == 1 else "1", validateOnly=True),
    Row("IncrementalAlterConfigs", "for the receiving node's loggers", resourceType=LOGGER, resourceName=OWN_ID, name="root", value="INFO"),
    Row("IncrementalAlterConfigs", "for another node's loggers", resourceType=LOGGER, resourceName=str(NO_NODE), name="root", value="INFO"),
    Row("ListConfigResources", resourceTypes=[BROKER, LOGGER]),
    Row("AlterClientQuotas", entityType="user", entityName="reader", key="consumer_byte_rate", value=1e9),
    Row("DescribeClientQuotas", entityType="user", match="reader"),

    # ---- security and connections
    Row("ApiVersions", clientSoftwareName="test", clientSoftwareVersion="1", only="errorCode"),
    Row("SaslHandshake", mechanism="PLAIN"),
    Row("SaslAuthenticate"),
    Row("CreateAcls", **ACL, resourceName="read"),
    Row("DescribeAcls", **ACL, resourceNameFilter="read"),
    Row("DeleteAcls", **ACL, resourceNameFilter=NEW, before=Row("CreateAcls", **ACL, resourceName=NEW)),
    Row("AlterUserScramCredentials", deletions=[], name="reader", mechanism=1, iterations=4096, salt=b"salt", saltedPassword=bytes(32)),
    Row("DescribeUserScramCredentials", name="reader"),
    Row("CreateDelegationToken", renewers=[], ownerPrincipalType=None, ownerPrincipalName=None, only="errorCode"),
    Row("RenewDelegationToken"),
    Row("ExpireDelegationToken"),
    Row("DescribeDelegationToken", owners=None),
    Row("GetTelemetrySubscriptions", ignore="clientInstanceId subscriptionId"),
    Row("PushTelemetry", clientInstanceId=lambda cell: cell.new.encode().ljust(16)),

    # ---- groups
    Row("FindCoordinator", "for a group"),
    Row("FindCoordinator", "for a transactional id", keyType=1),
    Row("OffsetCommit", memberId="", committedOffset=1),
    Row("OffsetFetch", groups__memberId=None),
    Row("OffsetDelete", **WRITTEN),
    Row("JoinGroup", **NEW_GROUP, memberId="", sessionTimeoutMs=LONG_MS, rebalanceTimeoutMs=LONG_MS, protocolType="test", name="range",
        ignore="memberId leader"),
    Row("SyncGroup", protocolType="test", protocolName="range"),
    Row("Heartbeat"),
    Row("LeaveGroup"),
    Row("DescribeGroups"),
    Row("ListGroups"),
    Row("DeleteGroups", **NEW_GROUP),
    Row("ConsumerGroupHeartbeat", **NEW_MEMBER, topicPartitions=[]),
    Row("ConsumerGroupDescribe"),
    Row("StreamsGroupHeartbeat", **NEW_GROUP, memberEpoch=1),
    Row("StreamsGroupDescribe"),
    Row("StreamsGroupTopologyDescriptionUpdate", subtopologies=[], globalStores=[]),

    # ---- share groups
    Row("ShareGroupHeartbeat", **NEW_MEMBER),
    Row("ShareGroupDescribe"),
    Row("ShareFetch", **group_fields("share"), memberId=NEW, maxRecords=1, batchSize=1, acknowledgementBatches=[], forgottenTopicsData=[],
        only="errorCode leaderId"),
    Row("ShareAcknowledge", **group_fields("share"), memberId=NEW, shareSessionEpoch=1, acknowledgeTypes=[1]),
    Row("AlterShareGroupOffsets", **NEW_GROUP),
    Row("DescribeShareGroupOffsets", "for one partition", **group_fields("share")),
    Row("DescribeShareGroupOffsets", "for all partitions", **group_fields("share"), topics=None),
    Row("DeleteShareGroupOffsets", **NEW_GROUP),
    Row("InitializeShareGroupState", **NEW_GROUP),
    Row("ReadShareGroupState", **NEW_GROUP),
    Row("WriteShareGroupState", **NEW_GROUP, stateBatches=[]),
    Row("ReadShareGroupStateSummary", **group_fields("share"), only="errorCode startOffset"),
    Row("DeleteShareGroupState", **NEW_GROUP),

    # ---- transactions
    Row("InitProducerId", "without a transactional id", transactionalId=None, producerId=-1, ignore="producerId"),
    Row("InitProducerId", transactionalId=NEW, transactionTimeoutMs=LONG_MS, producerId=-1, ignore="producerId"),
    Row("AddPartitionsToTxn", v3AndBelowTransactionalId="transaction", v3AndBelowProducerId=COMMON["producerId"], name="read"),
    Row("AddOffsetsToTxn"),
    Row("TxnOffsetCommit", memberId=""),
    Row("EndTxn"),
    Row("WriteTxnMarkers", **WRITTEN),
    Row("DescribeTransactions", ignore="producerId"),
    Row("ListTransactions", ignore="producerId"),

    # ---- node-to-controller requests
    Row("BrokerRegistration", brokerId=NO_NODE, clusterId="another", listeners=[], features=[]),
    Row("BrokerHeartbeat", brokerId=NO_NODE),
    Row("ControllerRegistration", controllerId=NO_NODE, incarnationId=SOME_UUID, listeners=[], features=[], after=UNREGISTER_CONTROLLER),
    Row("AlterPartition", brokerId=NO_NODE),
    Row("AssignReplicasToDirs", brokerId=NO_NODE),
    Row("AllocateProducerIds", brokerId=NO_NODE),
    Row("Envelope", requestData=enveloped, requestPrincipal=struct.pack(">h", 0) + b"\5User\12ANONYMOUS\0\0",
        clientHostAddress=bytes([127, 0, 0, 1]), ignore="responseData"),

    # ---- the quorum; no request carries a higher epoch, which would depose the leader
    Row("DescribeQuorum", **QUORUM),
    Row("Vote", **TO_VOTER, replicaEpoch=IN_EPOCH["currentLeaderEpoch"]),
    Row("BeginQuorumEpoch", **TO_VOTER),
    Row("EndQuorumEpoch", **TO_VOTER),
    Row("FetchSnapshot", **QUORUM, **IN_EPOCH, endOffset=1 << 40),
    Row("AddRaftVoter", **NEW_VOTER),
    Row("RemoveRaftVoter", **NEW_VOTER),
    Row("UpdateRaftVoter", **NEW_VOTER, **IN_EPOCH, maxSupportedVersion=1),
]
