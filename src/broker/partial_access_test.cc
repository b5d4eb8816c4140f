// Callers with partial permissions see the authorized resources and learn nothing about the rest.
#include <gmock/gmock.h>

#include "protocol/messages/alter_configs_request.h"
#include "protocol/messages/alter_configs_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/delete_topics_request.h"
#include "protocol/messages/delete_topics_response.h"
#include "protocol/messages/describe_cluster_request.h"
#include "protocol/messages/describe_cluster_response.h"
#include "protocol/messages/describe_configs_request.h"
#include "protocol/messages/describe_configs_response.h"
#include "protocol/messages/describe_topic_partitions_request.h"
#include "protocol/messages/describe_topic_partitions_response.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/list_groups_request.h"
#include "protocol/messages/list_groups_response.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"
#include "protocol/messages/offset_commit_request.h"
#include "protocol/messages/offset_commit_response.h"
#include "protocol/messages/offset_fetch_request.h"
#include "protocol/messages/offset_fetch_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "protocol/messages/streams_group_heartbeat_request.h"
#include "protocol/messages/streams_group_heartbeat_response.h"
#include "security/rule_authorizer_for_test.h"
#include "server/node_for_test.h"

namespace moldau::broker {

using namespace server;

namespace {

using namespace protocol;
using enum security::Operation;
using runtime::task;
using security::ResourceType;
using security::RuleAuthorizer;
using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;

constexpr auto topic = ResourceType::topic;
constexpr auto group = ResourceType::group;

constexpr ErrorCode denied_cluster = ErrorCode::cluster_authorization_failed;
constexpr ErrorCode denied_topic = ErrorCode::topic_authorization_failed;
constexpr ErrorCode denied_group = ErrorCode::group_authorization_failed;

void allow_only(TestBroker& broker, const std::function<void(RuleAuthorizer&)>& rules) {
  for (auto& shard : broker.broker().shards) {
    auto authorizer = std::make_unique<RuleAuthorizer>();
    rules(*authorizer);
    shard->authorizer = std::move(authorizer);
  }
}
void allow_all(TestBroker& broker) {
  for (auto& shard : broker.broker().shards) shard->authorizer = security::allow_all();
}

CreateTopicsRequest make_create_topics_request(const std::vector<std::string>& names) {
  CreateTopicsRequest request;
  for (const std::string& name : names) {
    auto& entry = request.topics.emplace_back();
    entry.name = name;
    entry.num_partitions = entry.replication_factor = 1;
  }
  return request;
}
task<void> create_test_topics(TestBroker& broker, std::vector<std::string> names) {
  allow_all(broker);
  co_await broker.send<CreateTopicsResponse>(make_create_topics_request(names));
}

task<void> metadata_scenario(TestBroker& broker) {
  co_await create_test_topics(broker, {"open", "secret"});
  allow_only(broker, [](RuleAuthorizer& rules) {
    rules.allow(describe, topic, "open")
        .allow(describe, topic, "missing")
        .allow(read, topic, "open")
        .allow(describe, topic, "creatable");
    rules.allow(create, topic, "creatable");
  });
  MetadataRequest all;
  all.topics.reset();
  all.include_topic_authorized_operations = true;
  auto response = co_await broker.send<MetadataResponse>(all);
  EXPECT_EQ(response.topics.size(), 1U);
  EXPECT_EQ(response.topics.at(0).name, "open");
  EXPECT_EQ(response.topics.at(0).topic_authorized_operations, 1 << 3 | 1 << 8);

  const Uuid secret_id = broker.broker().replicas.first_shard().image->find_topic("secret")->id;
  MetadataRequest by_id;
  by_id.topics.emplace();
  by_id.topics->emplace_back().topic_id = secret_id;
  response = co_await broker.send<MetadataResponse>(by_id);
  EXPECT_EQ(response.topics.at(0).error_code, denied_topic);
  EXPECT_EQ(response.topics.at(0).name, std::nullopt);

  MetadataRequest by_name;
  by_name.topics.emplace();
  for (const auto* name : {"secret", "missing", "creatable", "open"}) by_name.topics->emplace_back().name = name;
  response = co_await broker.send<MetadataResponse>(by_name);
  std::vector<std::pair<std::string, ErrorCode>> seen;
  for (const auto& entry : response.topics) seen.emplace_back(*entry.name, entry.error_code);
  EXPECT_THAT(seen, UnorderedElementsAre(std::pair("open", ErrorCode::none),
                                         std::pair("creatable", ErrorCode::unknown_topic_or_partition),
                                         std::pair("missing", denied_topic), std::pair("secret", denied_topic)));
  EXPECT_EQ(broker.broker().replicas.first_shard().image->find_topic("missing"), nullptr);
  EXPECT_NE(broker.broker().replicas.first_shard().image->find_topic("creatable"), nullptr);

  DescribeTopicPartitionsRequest describe_request;
  describe_request.response_partition_limit = 100;
  EXPECT_EQ((co_await broker.send<DescribeTopicPartitionsResponse>(describe_request)).topics.size(), 2U);
}
TEST(PartialAccess, metadata_hides_topics_and_creates_only_those_that_the_caller_may_create) {
  with_broker(metadata_scenario);
}

task<void> set_up_schedule_acls(TestBroker& broker) {
  co_await create_test_topics(broker, {"open", "secret", "readable"});
  allow_only(broker, [](RuleAuthorizer& rules) {
    rules.allow(create, topic, "new").allow(alter_configs, topic, "*").allow(describe, topic, "*");
    rules.allow(read, topic, "readable").allow(write, topic, "open").allow(write, topic, " secret");
    rules.allow(describe, group, "ours").allow(read, group, "ours");
  });
}

void add_schedule(auto& configs, const char* target, const char* group_id = "") {
  configs.emplace_back().name = "moldau.schedule.target";
  configs.back().value = target;
  configs.emplace_back().name = "moldau.schedule.group";
  configs.back().value = group_id;
}

template <class Request>
Request make_schedule_request(const char* name, const char* target, const char* group_id = "") {
  Request request;
  request.resources.emplace_back().resource_type = 2;
  request.resources[0].resource_name = name;
  add_schedule(request.resources[0].configs, target, group_id);
  return request;
}

task<void> schedule_scenario(TestBroker& broker) {
  co_await set_up_schedule_acls(broker);
  const std::vector<std::tuple<const char*, const char*, ErrorCode>> cases = {{"secret", "", denied_topic},
                                                                              {" secret", "", denied_topic},
                                                                              {"missing", "", denied_topic},
                                                                              {"open", "theirs", denied_group},
                                                                              {"open ", " ours", ErrorCode::none}};
  for (const auto& [target, group_id, expected] : cases) {
    CreateTopicsRequest request = make_create_topics_request({"new"});
    request.validate_only = true;
    add_schedule(request.topics[0].configs, target, group_id);
    const auto create_response = co_await broker.send<CreateTopicsResponse>(request);
    EXPECT_EQ(create_response.topics.at(0).error_code, expected) << target;
    const auto legacy_alter_response = co_await broker.send<AlterConfigsResponse>(
        make_schedule_request<AlterConfigsRequest>("readable", target, group_id));
    EXPECT_EQ(legacy_alter_response.responses.at(0).error_code, expected) << target;
    const auto alter_results = co_await broker.send<IncrementalAlterConfigsResponse>(
        make_schedule_request<IncrementalAlterConfigsRequest>("readable", target, group_id));
    EXPECT_EQ(alter_results.responses.at(0).error_code, expected) << target;
  }
  const auto unreadable_source_response =
      co_await broker.send<AlterConfigsResponse>(make_schedule_request<AlterConfigsRequest>("secret", "open"));
  EXPECT_EQ(unreadable_source_response.responses.at(0).error_code, denied_topic);

  // If only the unauthorized entry were removed, its duplicate would reach the controller as a valid entry without
  // having been authorized.
  CreateTopicsRequest duplicate_request = make_create_topics_request({"twin", "twin"});
  add_schedule(duplicate_request.topics[0].configs, "secret");
  const auto error_response = co_await broker.send<CreateTopicsResponse>(duplicate_request);
  EXPECT_EQ(error_response.topics.at(0).error_code, ErrorCode::invalid_request);
}
TEST(PartialAccess, schedule_configs_require_permissions_on_source_target_and_group) { with_broker(schedule_scenario); }

task<void> streams_schedule_scenario(TestBroker& broker) {
  co_await set_up_schedule_acls(broker);
  FindCoordinatorRequest find;
  find.coordinator_keys = {"ours"};
  co_await broker.send<FindCoordinatorResponse>(find);
  co_await runtime::sleep_ms(1000);  // wait for the group coordinator to load
  StreamsGroupHeartbeatRequest request;
  request.group_id = "ours";
  request.member_id = "member";
  request.process_id = "process";
  request.rebalance_timeout_ms = 1000;
  request.active_tasks.emplace();
  request.standby_tasks.emplace();
  request.warmup_tasks.emplace();
  request.topology = StreamsGroupHeartbeatRequest::Topology{};
  auto& subtopology = request.topology->subtopologies.emplace_back();
  subtopology.subtopology_id = "0";
  subtopology.source_topics = {"readable"};
  auto& changelog = subtopology.state_changelog_topics.emplace_back();
  changelog.name = "new";
  changelog.topic_configs.push_back({"moldau.schedule.target", "secret", {}});
  const auto response = co_await broker.send<StreamsGroupHeartbeatResponse>(request);
  EXPECT_EQ(response.error_code, ErrorCode::none) << response.error_message.value_or("");
  std::string details;
  for (const auto& status : response.status.value()) details += status.status_detail;
  EXPECT_THAT(details, ::testing::HasSubstr("Write permission on the target"));
  EXPECT_EQ(broker.broker().replicas.first_shard().image->find_topic("new"), nullptr);
}
TEST(PartialAccess, streams_topology_requires_write_permission_on_a_schedule_target) {
  with_broker(streams_schedule_scenario);
}

task<void> cluster_scenario(TestBroker& broker) {
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow_on_cluster(describe).allow_on_cluster(alter); });
  DescribeClusterRequest request;
  request.include_cluster_authorized_operations = true;
  EXPECT_EQ((co_await broker.send<DescribeClusterResponse>(request)).cluster_authorized_operations, 1 << 7 | 1 << 8);
}
TEST(PartialAccess, describe_cluster_returns_the_authorized_operations) { with_broker(cluster_scenario); }

task<void> create_scenario(TestBroker& broker) {
  allow_only(broker, [](RuleAuthorizer& rules) {
    rules.allow(create, topic, "mine").allow(create, topic, "known").allow(describe_configs, topic, "known");
  });
  const auto response = co_await broker.send<CreateTopicsResponse>(
      make_create_topics_request({"mine", "theirs", "known", "twice", "twice"}));
  std::map<std::string, CreateTopicsResponse::CreatableTopicResult> by_name;
  for (const auto& entry : response.topics) by_name[entry.name] = entry;
  EXPECT_EQ(by_name["mine"].error_code, ErrorCode::none);
  EXPECT_EQ(by_name["mine"].topic_config_error_code, denied_topic);
  EXPECT_EQ(by_name["mine"].num_partitions, -1);
  EXPECT_EQ(by_name["known"].topic_config_error_code, ErrorCode::none);
  EXPECT_EQ(by_name["known"].num_partitions, 1);
  EXPECT_EQ(by_name["theirs"].error_code, denied_topic);
  EXPECT_EQ(by_name["theirs"].error_message, "Authorization failed.");
  EXPECT_EQ(by_name["twice"].error_code, ErrorCode::invalid_request);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow_on_cluster(create); });
  EXPECT_EQ((co_await broker.send<CreateTopicsResponse>(make_create_topics_request({"a.b"}))).topics.at(0).error_code,
            ErrorCode::none);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(create, topic, "a_b"); });
  EXPECT_EQ(
      (co_await broker.send<CreateTopicsResponse>(make_create_topics_request({"a_b"}))).topics.at(0).error_message,
      "Topic 'a_b' collides with another topic");
}
TEST(PartialAccess, create_topics_needs_topic_or_cluster_permission_and_hides_configs) { with_broker(create_scenario); }

task<void> delete_scenario(TestBroker& broker) {
  co_await create_test_topics(broker, {"mine", "seen", "hidden"});
  const auto id_of = [&](std::string_view name) {
    return broker.broker().replicas.first_shard().image->find_topic(name)->id;
  };
  allow_only(broker, [](RuleAuthorizer& rules) {
    rules.allow(describe, topic, "mine")
        .allow(delete_, topic, "mine")
        .allow(describe, topic, "seen")
        .allow(describe, topic, "missing");
  });
  DeleteTopicsRequest by_id;
  for (const auto* name : {"seen", "hidden"}) by_id.topics.emplace_back().topic_id = id_of(name);
  auto response = co_await broker.send<DeleteTopicsResponse>(by_id);
  EXPECT_EQ(response.responses.at(0).name, "seen");
  EXPECT_EQ(response.responses.at(0).error_code, denied_topic);
  EXPECT_EQ(response.responses.at(1).name, std::nullopt);
  EXPECT_EQ(response.responses.at(1).error_code, denied_topic);
  DeleteTopicsRequest by_name;
  for (const auto* name : {"mine", "seen", "hidden", "missing", "unknown"}) by_name.topics.emplace_back().name = name;
  response = co_await broker.send<DeleteTopicsResponse>(by_name);
  std::map<std::string, ErrorCode> errors;
  for (const auto& entry : response.responses) errors[*entry.name] = entry.error_code;
  EXPECT_EQ(errors, (std::map<std::string, ErrorCode>{{"mine", ErrorCode::none},
                                                      {"seen", denied_topic},
                                                      {"hidden", denied_topic},
                                                      {"missing", ErrorCode::unknown_topic_or_partition},
                                                      {"unknown", denied_topic}}));
  EXPECT_EQ(broker.broker().replicas.first_shard().image->find_topic("mine"), nullptr);
  EXPECT_NE(broker.broker().replicas.first_shard().image->find_topic("seen"), nullptr);
}
TEST(PartialAccess, delete_topics_needs_topic_permission_and_hides_other_topics) { with_broker(delete_scenario); }

task<void> produce_fetch_scenario(TestBroker& broker) {
  co_await create_test_topics(broker, {"mine", "theirs"});
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(write, topic, "mine").allow(read, topic, "mine"); });
  const auto id_of = [&](std::string_view name) {
    return broker.broker().replicas.first_shard().image->find_topic(name)->id;
  };
  ProduceRequest produce;
  produce.acks = 1;
  for (const auto* name : {"theirs", "mine"}) {
    auto& entry = produce.topic_data.emplace_back();
    entry.topic_id = id_of(name);
    entry.partition_data.emplace_back().records = Records(ByteView());
  }
  produce.topic_data.emplace_back().topic_id = {1, 2};
  produce.topic_data.back().partition_data.emplace_back().records = Records(ByteView());
  const auto produce_response = co_await broker.send<ProduceResponse>(produce);
  EXPECT_EQ(produce_response.responses.at(0).partition_responses.at(0).error_code, denied_topic);
  EXPECT_NE(produce_response.responses.at(1).partition_responses.at(0).error_code, denied_topic);
  EXPECT_EQ(produce_response.responses.at(2).partition_responses.at(0).error_code, ErrorCode::unknown_topic_id);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(write, topic, "missing").allow(read, topic, "mine"); });
  ProduceRequest by_name;
  by_name.acks = 1;
  by_name.topic_data.emplace_back().name = "missing";
  by_name.topic_data.back().partition_data.emplace_back().records = Records(ByteView());
  const auto error_response = co_await broker.send<ProduceResponse>(by_name, 12);
  EXPECT_EQ(error_response.responses.at(0).partition_responses.at(0).error_code, ErrorCode::unknown_topic_or_partition);

  FetchRequest fetch;
  fetch.session_epoch = 0;
  for (const auto* name : {"theirs", "mine"}) {
    auto& entry = fetch.topics.emplace_back();
    entry.topic_id = id_of(name);
    entry.partitions.emplace_back().partition_max_bytes = 1000;
  }
  const auto fetch_response = co_await broker.send<FetchResponse>(fetch);
  EXPECT_EQ(fetch_response.responses.at(0).partitions.at(0).error_code, denied_topic);
  EXPECT_EQ(fetch_response.responses.at(1).partitions.at(0).error_code, ErrorCode::none);
}
TEST(PartialAccess, produce_and_fetch_authorize_per_topic) { with_broker(produce_fetch_scenario); }

task<void> producer_id_scenario(TestBroker& broker) {
  InitProducerIdRequest request;
  request.transactional_id.reset();
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(read, topic, "t"); });
  EXPECT_EQ((co_await broker.send<InitProducerIdResponse>(request, 4)).error_code, denied_cluster);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(write, topic, "t"); });
  EXPECT_EQ((co_await broker.send<InitProducerIdResponse>(request, 4)).error_code, ErrorCode::none);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow_on_cluster(idempotent_write); });
  EXPECT_EQ((co_await broker.send<InitProducerIdResponse>(request, 4)).error_code, ErrorCode::none);
}
TEST(PartialAccess, init_producer_id_needs_idempotent_write_or_write_on_any_topic) {
  with_broker(producer_id_scenario);
}

task<void> group_scenario(TestBroker& broker) {
  co_await create_test_topics(broker, {"mine", "theirs"});
  const auto id_of = [&](std::string_view name) {
    return broker.broker().replicas.first_shard().image->find_topic(name)->id;
  };
  const auto make_commit_request = [&](std::string name) {
    OffsetCommitRequest request;
    request.group_id = std::move(name);
    for (const auto* entry : {"mine", "theirs"}) {
      auto& requested = request.topics.emplace_back();
      requested.topic_id = id_of(entry);
      requested.partitions.emplace_back().committed_offset = 5;
    }
    return request;
  };
  FindCoordinatorRequest find;
  find.coordinator_keys = {"other"};
  allow_only(broker, [](RuleAuthorizer& rules) {
    rules.allow(read, group, "g").allow(describe, group, "g").allow(read, topic, "mine");
  });
  auto find_response = co_await broker.send<FindCoordinatorResponse>(find);
  EXPECT_EQ(find_response.coordinators.at(0).error_code, denied_group);
  EXPECT_EQ(broker.broker().replicas.first_shard().image->find_topic("__consumer_offsets"), nullptr)
      << "an unauthorized request created the topic";
  find.coordinator_keys = {"g"};
  find_response = co_await broker.send<FindCoordinatorResponse>(find);
  EXPECT_EQ(find_response.coordinators.at(0).error_code, ErrorCode::none);
  const auto commit_response = co_await broker.send<OffsetCommitResponse>(make_commit_request("g"));
  EXPECT_EQ(commit_response.topics.at(0).partitions.at(0).error_code, ErrorCode::none);
  EXPECT_EQ(commit_response.topics.at(1).partitions.at(0).error_code, denied_topic);

  allow_all(broker);
  co_await broker.send<OffsetCommitResponse>(make_commit_request("g"));
  co_await broker.send<OffsetCommitResponse>(make_commit_request("other"));
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(describe, group, "g").allow(describe, topic, "mine"); });
  OffsetFetchRequest fetch;
  for (const auto* name : {"g", "other"}) {
    auto& requested = fetch.groups.emplace_back();
    requested.group_id = name;
    requested.topics.reset();
  }
  const auto fetch_response = co_await broker.send<OffsetFetchResponse>(fetch);
  EXPECT_EQ(fetch_response.groups.at(0).topics.size(), 1U);
  EXPECT_EQ(fetch_response.groups.at(0).topics.at(0).topic_id, id_of("mine"));
  EXPECT_EQ(fetch_response.groups.at(1).error_code, denied_group);

  const auto list_response = co_await broker.send<ListGroupsResponse>(ListGroupsRequest{});
  EXPECT_EQ(list_response.groups.size(), 1U);
  EXPECT_EQ(list_response.groups.at(0).group_id, "g");
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow_on_cluster(describe); });
  EXPECT_EQ((co_await broker.send<ListGroupsResponse>(ListGroupsRequest{})).groups.size(), 2U);
}
TEST(PartialAccess, group_offsets_need_group_and_topic_permissions) { with_broker(group_scenario); }

task<void> config_scenario(TestBroker& broker) {
  co_await create_test_topics(broker, {"mine", "theirs"});
  allow_only(broker, [](RuleAuthorizer& rules) {
    rules.allow(describe_configs, topic, "mine").allow(alter_configs, topic, "mine");
  });
  DescribeConfigsRequest describe_request;
  IncrementalAlterConfigsRequest alter_request;
  for (const auto& [type, name] : {std::pair<int8_t, const char*>{4, "1"}, {2, "theirs"}, {2, "mine"}, {32, "g"}}) {
    auto& entry = describe_request.resources.emplace_back();
    entry.resource_type = type;
    entry.resource_name = name;
    entry.configuration_keys.reset();
    auto& other = alter_request.resources.emplace_back();
    other.resource_type = type;
    other.resource_name = name;
  }
  auto& change = alter_request.resources.at(2).configs.emplace_back();
  change.name = "retention.ms";
  change.value = "1000";
  std::vector<ErrorCode> describe_errors;
  const auto describe_response = co_await broker.send<DescribeConfigsResponse>(describe_request);
  for (const auto& entry : describe_response.results) describe_errors.push_back(entry.error_code);
  EXPECT_THAT(describe_errors, ElementsAre(ErrorCode::none, denied_cluster, denied_topic, denied_group));
  std::vector<ErrorCode> alter_results;
  const auto alter_response = co_await broker.send<IncrementalAlterConfigsResponse>(alter_request);
  for (const auto& entry : alter_response.responses) alter_results.push_back(entry.error_code);
  EXPECT_THAT(alter_results, ElementsAre(denied_cluster, denied_topic, ErrorCode::none, denied_group));
}
TEST(PartialAccess, configs_are_authorized_per_resource) { with_broker(config_scenario); }

// The request lists a resource twice. Even though the first entry would fail local validation, the second entry must
// still be rejected as a duplicate.
task<void> duplicate_resource_scenario(TestBroker& broker) {
  allow_only(broker, [](RuleAuthorizer&) {});
  broker.broker().validate_config = [](const metadata::ConfigMap& effective) -> task<result<void, std::string>> {
    if (effective.contains("ssl.keystore.location")) co_return fail(std::string("no such file"));
    co_return result<void, std::string>{};
  };
  IncrementalAlterConfigsRequest alter_request;
  for (const char* name : {"ssl.keystore.location", "log.retention.ms"}) {
    auto& resource = alter_request.resources.emplace_back();
    resource.resource_type = static_cast<int8_t>(metadata::ResourceType::broker);
    resource.resource_name = "1";
    auto& change = resource.configs.emplace_back();
    change.name = name;
    change.value = "1000";
  }
  std::vector<ErrorCode> alter_results;
  const auto alter_response = co_await broker.send<IncrementalAlterConfigsResponse>(alter_request);
  for (const auto& entry : alter_response.responses) alter_results.push_back(entry.error_code);
  EXPECT_THAT(alter_results, ElementsAre(ErrorCode::invalid_request, ErrorCode::invalid_request));
}
TEST(PartialAccess, duplicate_resources_are_rejected_before_authorization) { with_broker(duplicate_resource_scenario); }

}  // namespace
}  // namespace moldau::broker
