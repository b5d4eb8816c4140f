#include "fuzz/scenarios.h"

#include <algorithm>
#include <sstream>

#include "base/assert.h"

namespace moldau::sim::fuzz {
namespace {

constexpr const char* defaults_text = R"(
  groupId=$groupId groupIds=$groupId groupsNames=$groupId groups=$groupId memberId=$memberId memberEpoch=$memberEpoch
  generationId=$generationId generationIdOrMemberEpoch=$generationId groupInstanceId=null instanceId=null
  transactionalId=$transactionalId transactionalIds=$transactionalId producerId=$producerId producerEpoch=$producerEpoch
  v3AndBelowTransactionalId=$transactionalId v3AndBelowProducerId=$producerId v3AndBelowProducerEpoch=$producerEpoch
  topics.name=$topic topicData.name=$topic v3AndBelowTopics.name=$topic topic=$topic topicName=$topic topicNames=$topic
  topicId=$topicId subscribedTopicNames=$topic sourceTopics=$topic clusterId=$clusterId
  timeoutMs=1000 sessionTimeoutMs=10000 rebalanceTimeoutMs=10000 transactionTimeoutMs=10000 maxWaitMs=100 minBytes=1
  maxBytes=50000000 partitionMaxBytes=1000000 maxRecords=500 batchSize=500 acks=-1 committedOffset=1
  protocolType=$protocolType protocolName=$protocolName protocols.name=$protocolName
  metadata=hex:0000000000010005706c61696effffffff assignment=hex:000000000000ffffffff
  brokerId=$brokerId brokerEpoch=$brokerEpoch controllerId=2 voterId=1 incarnationId=AAAAAAAAAAcAAAAAAAAABw
  listeners.name=CONTROLLER leaderEndpoints.name=CONTROLLER host=10.0.0.9 port=9093
  features.name=metadata.version minSupportedVersion=1 maxSupportedVersion=100
  resourceName=$resourceName principal=User:a creations.host=* operation=3 permissionType=3 resourcePatternType=3
  resourceTypeFilter=1 patternTypeFilter=1 resourceNameFilter=null principalFilter=null hostFilter=null
  principalType=User principalName=a entityType=client-id entityName=$resourceName hmac=$hmac
  forgottenTopicsData#=0 assignments#=0 copartitionGroups#=0 sourceTopicRegex#=0 subtopologyId=$subtopologyId
  processId=process offlineLogDirs#=0 unreachableBrokers#=0 cordonedLogDirs=null
)";

// Each line is `scenario NAME TOPICS...` or a step; a further indented line continues the previous one. A step in
// parentheses is not attacked.
constexpr const char* setup_text = R"(
scenario preparation plain
  CreateTopics topics.name=plain numPartitions=3 replicationFactor=1 configs#=0
  CreateTopics topics.name=wide numPartitions=100 replicationFactor=1 configs#=0
  CreateTopics topics.name=compacted numPartitions=1 replicationFactor=1 configs.name=cleanup.policy value=compact
  CreateTopics topics.name=recompressed numPartitions=1 replicationFactor=1 configs.name=compression.type value=lz4
  CreateTopics topics.name=due numPartitions=1 replicationFactor=1 configs#=0
  CreateTopics topics.name=delayed numPartitions=1 replicationFactor=1 configs.name=moldau.schedule.target value=due
  CreateTopics topics.name=dlq.letters numPartitions=1 replicationFactor=1
    configs.name=errors.deadletterqueue.group.enable value=true
  IncrementalAlterConfigs resourceType=2 resourceName=compacted configs.name=max.compaction.lag.ms value=1000
  IncrementalAlterConfigs resourceType=32 resourceName=group configs.name=share.auto.offset.reset value=earliest
  IncrementalAlterConfigs resourceType=32 resourceName=ordered configs.name=share.auto.offset.reset value=earliest
  IncrementalAlterConfigs resourceType=32 resourceName=ordered configs.name=moldau.share.order value=key
  IncrementalAlterConfigs resourceType=32 resourceName=ordered configs.name=errors.deadletterqueue.topic.name
    value=dlq.letters
  IncrementalAlterConfigs resourceType=32 resourceName=ordered configs.name=errors.deadletterqueue.copy.record.enable
    value=true
  IncrementalAlterConfigs resourceType=16 resourceName=all configs.name=metrics value=*
  FindCoordinator coordinatorKeys=group
  FindCoordinator keyType=1 coordinatorKeys=id
  FindCoordinator keyType=2 coordinatorKeys=group:AAAAAAAAAAcAAAAAAAAABw:0
  Produce transactionalId=null
  DescribeCluster endpointType=1
)";

constexpr const char* scenarios_text = R"(
scenario connection wide
  ApiVersions clientSoftwareName=name clientSoftwareVersion=1 clusterId=null
  SaslHandshake mechanism=PLAIN
  SaslAuthenticate
  Metadata includeTopicAuthorizedOperations=1
  Metadata topics.name=new topicId=AAAAAAAAAAAAAAAAAAAAAA
  DescribeTopicPartitions
  DescribeCluster
  FindCoordinator key=group coordinatorKeys=group
  GetTelemetrySubscriptions
  PushTelemetry clientInstanceId=$clientInstanceId subscriptionId=$subscriptionId

scenario records plain compacted recompressed delayed
  Produce transactionalId=null
  (Produce transactionalId=null)
  Fetch sessionEpoch=0
  Fetch sessionId=$sessionId sessionEpoch=1 minBytes=100000000 maxWaitMs=3000 forgottenTopicsData#=1 partitions=2
  ListOffsets replicaId=-1 timestamp=1
  (ListOffsets replicaId=-1 timestamp=-3)
  OffsetForLeaderEpoch
  DescribeProducers
  DeleteRecords offset=1

scenario ordered-queue plain
  (ShareGroupHeartbeat groupId=ordered memberId=member memberEpoch=0)
  Produce transactionalId=null
  (ShareFetch groupId=ordered memberId=member acknowledgementBatches#=0 maxWaitMs=1000)
  (ShareAcknowledge groupId=ordered memberId=member shareSessionEpoch=1 firstOffset=0 lastOffset=0 acknowledgeTypes=3)
  (ShareFetch groupId=ordered memberId=member shareSessionEpoch=2 acknowledgementBatches#=0)

scenario classic-group plain
  JoinGroup
  JoinGroup
  SyncGroup assignments#=1
  Heartbeat
  OffsetCommit
  OffsetFetch groups.memberId=null groups.memberEpoch=-1
  DescribeGroups
  ListGroups statesFilter=Stable typesFilter=classic
  (ConsumerGroupHeartbeat memberId=other memberEpoch=0 topicPartitions#=0)
  LeaveGroup
  OffsetDelete
  DeleteGroups

scenario static-member plain
  JoinGroup groupInstanceId=$instanceId
  (SyncGroup groupInstanceId=$instanceId assignments#=1)
  (JoinGroup groupInstanceId=$instanceId memberId=)
  (OffsetCommit groupInstanceId=$instanceId committedMetadata=$longText)
  OffsetFetch groups.memberId=null groups.memberEpoch=-1
  (DescribeGroups)

scenario consumer-group wide
  ConsumerGroupHeartbeat memberId=$member memberEpoch=0 topicPartitions#=0
  ConsumerGroupHeartbeat memberId=$member
  (JoinGroup memberId=)
  ConsumerGroupDescribe
  (OffsetCommit memberId=$member generationIdOrMemberEpoch=$memberEpoch)
  (ConsumerGroupHeartbeat memberId=$member memberEpoch=-1)

scenario share-group plain
  ShareGroupHeartbeat memberId=$member memberEpoch=0
  (ShareGroupHeartbeat memberId=$member)
  ShareFetch memberId=$member acknowledgementBatches#=0 maxWaitMs=1000
  ShareAcknowledge memberId=$member shareSessionEpoch=1 acknowledgeTypes=2
  ShareFetch memberId=$member shareSessionEpoch=2 acknowledgeTypes=1 forgottenTopicsData#=1 partitions=2
  ShareGroupDescribe
  DescribeShareGroupOffsets
  (ShareGroupHeartbeat memberId=$member memberEpoch=-1)
  AlterShareGroupOffsets
  DeleteShareGroupOffsets
  (DeleteGroups)

scenario share-state plain
  InitializeShareGroupState
  ReadShareGroupState
  WriteShareGroupState deliveryState=2
  ReadShareGroupStateSummary
  (ShareFetch memberId=$member acknowledgementBatches#=0)
  DeleteShareGroupState

scenario streams-group wide
  StreamsGroupHeartbeat memberId=$member memberEpoch=0 activeTasks#=0 standbyTasks#=0 warmupTasks#=0 taskOffsets=null
    taskEndOffsets=null stateChangelogTopics.name=store topicConfigs#=0 repartitionSinkTopics=shuffled
    repartitionSourceTopics.name=shuffled copartitionGroups#=1 copartitionGroups.sourceTopics=0
    copartitionGroups.repartitionSourceTopics#=0
  StreamsGroupHeartbeat memberId=$member topology=null standbyTasks#=0 warmupTasks#=0
  (StreamsGroupHeartbeat memberId=$member topology=null activeTasks=null standbyTasks=null warmupTasks=null
    shutdownApplication=1)
  StreamsGroupDescribe
  StreamsGroupTopologyDescriptionUpdate memberId=$member
  (StreamsGroupHeartbeat memberId=$member memberEpoch=-1 topology=null)

scenario transaction plain
  InitProducerId producerId=-1 producerEpoch=-1
  AddPartitionsToTxn
  Produce records=transactional
  AddOffsetsToTxn
  TxnOffsetCommit generationIdOrMemberEpoch=-1 memberId=
  DescribeTransactions
  ListTransactions stateFilters=Ongoing producerIdFilters=$producerId
  (DescribeProducers)
  EndTxn committed=1
  InitProducerId
  WriteTxnMarkers
  (Fetch isolationLevel=1)

scenario topics plain
  CreateTopics topics.name=$newTopic numPartitions=2 replicationFactor=1 configs.name=retention.ms value=1000
  CreateTopics topics.name=placed numPartitions=-1 replicationFactor=-1 assignments#=1 brokerIds=1 configs#=0
  CreatePartitions count=4 assignments=null
  AlterPartitionReassignments replicas=1
  ListPartitionReassignments
  ElectLeaders
  DescribeLogDirs
  AlterReplicaLogDirs path=/more
  DeleteTopics topics.name=$newTopic topicId=AAAAAAAAAAAAAAAAAAAAAA

scenario configs plain
  IncrementalAlterConfigs resourceType=2 resourceName=$topic configs.name=leader.replication.throttled.replicas
    configOperation=2 value=0:1
  IncrementalAlterConfigs resourceType=32 configs.name=consumer.session.timeout.ms value=50000
  IncrementalAlterConfigs resourceType=16 configs.name=match value=client_id=.*
  AlterConfigs resourceType=4 resourceName=1 configs.name=log.retention.ms value=100000
  DescribeConfigs resourceType=4 resourceName=1 configurationKeys=null includeSynonyms=1 includeDocumentation=1
  DescribeConfigs resourceType=32 configurationKeys=null includeSynonyms=1 includeDocumentation=1
  ListConfigResources resourceTypes=2
  AlterClientQuotas key=producer_byte_rate value=1000000
  DescribeClientQuotas matchType=2 match=null
  UpdateFeatures feature=group.version maxVersionLevel=1

scenario security plain
  CreateAcls resourceType=2
  DescribeAcls operation=1 permissionType=1
  DeleteAcls operation=1 permissionType=1
  AlterUserScramCredentials deletions#=0 name=$resourceName mechanism=1 iterations=4096 salt=salt
    saltedPassword=0123456789abcdef0123456789abcdef
  DescribeUserScramCredentials name=$resourceName

scenario tokens plain
  SaslHandshake listener=sasl mechanism=PLAIN
  SaslAuthenticate listener=sasl authBytes=hex:00610062
  CreateDelegationToken listener=sasl ownerPrincipalType=User ownerPrincipalName=a
  RenewDelegationToken listener=sasl
  DescribeDelegationToken listener=sasl
  ExpireDelegationToken listener=sasl

scenario brokers plain
  BrokerRegistration logDirs=AAAAAAAAAAgAAAAAAAAACA features.minSupportedVersion=0 features#=7
    features.name=$features
  BrokerHeartbeat currentMetadataOffset=1000000
  AllocateProducerIds
  AlterPartition newIsr=1 newIsrWithEpochs.brokerId=1
  AssignReplicasToDirs id=AAAAAAAAAAgAAAAAAAAACA
  ControllerRegistration
  Envelope requestData=hex:00130002000000010000000000000000000000 requestPrincipal=hex:0000055573657202610000
    clientHostAddress=hex:0a000002
  UnregisterBroker
  UnregisterController

scenario backup plain
  BackupRound
  ManageBackup
  RestoreRecords

scenario mirrors plain
  AlterMirror
  DescribeMirrors

scenario quorum __cluster_metadata
  DescribeQuorum
  Fetch listener=CONTROLLER topicId=AAAAAAAAAAAAAAAAAAAAAQ replicaState.replicaId=2 currentLeaderEpoch=1
    lastFetchedEpoch=0
  FetchSnapshot replicaId=2 currentLeaderEpoch=1
  UpdateRaftVoter voterId=2 currentLeaderEpoch=1
  AddRaftVoter voterId=2 voterDirectoryId=AAAAAAAAAAgAAAAAAAAACA
  RemoveRaftVoter voterId=2 voterDirectoryId=AAAAAAAAAAgAAAAAAAAACA
  Vote replicaId=2 replicaEpoch=1 voterId=-1
  BeginQuorumEpoch leaderId=2 leaderEpoch=5 voterId=-1
  EndQuorumEpoch leaderId=2 leaderEpoch=5
)";

Values read_values(std::istream& tokens) {
  Values values;
  for (std::string token; tokens >> token;) {
    const size_t equals = token.find('=');
    MOLDAU_ASSERT(equals != std::string::npos);
    values[token.substr(0, equals)] = token.substr(equals + 1);
  }
  return values;
}

std::vector<Scenario> parse_scenarios(std::string text) {
  for (size_t at; (at = text.find("\n    ")) != std::string::npos;) text[at] = ' ';
  std::vector<Scenario> all;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    const bool is_attacked = std::erase(line, '(') + std::erase(line, ')') == 0;
    std::istringstream tokens(line);
    std::string first;
    if (!(tokens >> first)) continue;
    if (first == "scenario") {
      tokens >> all.emplace_back().name;
      for (std::string topic; tokens >> topic;) all.back().topics.push_back(topic);
      continue;
    }
    const auto api = std::ranges::find(protocol::api_table(), first, &protocol::ApiInfo::name);
    MOLDAU_ASSERT(api != protocol::api_table().end());
    all.back().steps.push_back({&*api, read_values(tokens), is_attacked});
  }
  return all;
}

}  // namespace

const Scenario& setup_scenario() {
  static const Scenario scenario = parse_scenarios(setup_text).front();
  return scenario;
}

const std::vector<Scenario>& scenarios() {
  static const std::vector<Scenario> all = parse_scenarios(scenarios_text);
  return all;
}

const Values& default_values() {
  static const Values values = [] {
    std::istringstream tokens(defaults_text);
    return read_values(tokens);
  }();
  return values;
}

}  // namespace moldau::sim::fuzz
