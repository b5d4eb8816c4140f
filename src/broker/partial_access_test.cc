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

CreateTopicsRequest creating(const std::vector<std::string>& names) {
  CreateTopicsRequest request;
  for (const std::string& name : names) {
    auto& one = request.topics.emplace_back();
    one.name = name;
    one.num_partitions = one.replication_factor = 1;
  }
  return request;
}
task<void> make_topics(TestBroker& broker, std::vector<std::string> names) {
  allow_all(broker);
  co_await broker.ask<CreateTopicsResponse>(creating(names));
}

task<void> metadata_story(TestBroker& broker) {
  co_await make_topics(broker, {"open", "secret"});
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
  auto answer = co_await broker.ask<MetadataResponse>(all);
  EXPECT_EQ(answer.topics.size(), 1U);
  EXPECT_EQ(answer.topics.at(0).name, "open");
  EXPECT_EQ(answer.topics.at(0).topic_authorized_operations, 1 << 3 | 1 << 8);

  const Uuid secret_id = broker.broker().replicas.first_shard().image->find_topic("secret")->id;
  MetadataRequest by_id;
  by_id.topics.emplace();
  by_id.topics->emplace_back().topic_id = secret_id;
  answer = co_await broker.ask<MetadataResponse>(by_id);
  EXPECT_EQ(answer.topics.at(0).error_code, denied_topic);
  EXPECT_EQ(answer.topics.at(0).name, std::nullopt);

  MetadataRequest named;
  named.topics.emplace();
  for (const auto* name : {"secret", "missing", "creatable", "open"}) named.topics->emplace_back().name = name;
  answer = co_await broker.ask<MetadataResponse>(named);
  std::vector<std::pair<std::string, ErrorCode>> seen;
  for (const auto& one : answer.topics) seen.emplace_back(*one.name, one.error_code);
  EXPECT_THAT(seen, UnorderedElementsAre(std::pair("open", ErrorCode::none),
                                         std::pair("creatable", ErrorCode::unknown_topic_or_partition),
                                         std::pair("missing", denied_topic), std::pair("secret", denied_topic)));
  EXPECT_EQ(broker.broker().replicas.first_shard().image->find_topic("missing"), nullptr);
  EXPECT_NE(broker.broker().replicas.first_shard().image->find_topic("creatable"), nullptr);

  DescribeTopicPartitionsRequest pages;
  pages.response_partition_limit = 100;
  EXPECT_EQ((co_await broker.ask<DescribeTopicPartitionsResponse>(pages)).topics.size(), 2U);
}
TEST(PartialAccess, metadata_hides_topics_and_creates_only_those_that_the_caller_may_create) {
  with_broker(metadata_story);
}

task<void> allow_some_schedules(TestBroker& broker) {
  co_await make_topics(broker, {"open", "secret", "readable"});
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
Request scheduling(const char* name, const char* target, const char* group_id = "") {
  Request request;
  request.resources.emplace_back().resource_type = 2;
  request.resources[0].resource_name = name;
  add_schedule(request.resources[0].configs, target, group_id);
  return request;
}

task<void> schedule_story(TestBroker& broker) {
  co_await allow_some_schedules(broker);
  const std::vector<std::tuple<const char*, const char*, ErrorCode>> cases = {{"secret", "", denied_topic},
                                                                              {" secret", "", denied_topic},
                                                                              {"missing", "", denied_topic},
                                                                              {"open", "theirs", denied_group},
                                                                              {"open ", " ours", ErrorCode::none}};
  for (const auto& [target, group_id, expected] : cases) {
    CreateTopicsRequest request = creating({"new"});
    request.validate_only = true;
    add_schedule(request.topics[0].configs, target, group_id);
    const auto created = co_await broker.ask<CreateTopicsResponse>(request);
    EXPECT_EQ(created.topics.at(0).error_code, expected) << target;
    const auto replaced =
        co_await broker.ask<AlterConfigsResponse>(scheduling<AlterConfigsRequest>("readable", target, group_id));
    EXPECT_EQ(replaced.responses.at(0).error_code, expected) << target;
    const auto altered = co_await broker.ask<IncrementalAlterConfigsResponse>(
        scheduling<IncrementalAlterConfigsRequest>("readable", target, group_id));
    EXPECT_EQ(altered.responses.at(0).error_code, expected) << target;
  }
  const auto leak = co_await broker.ask<AlterConfigsResponse>(scheduling<AlterConfigsRequest>("secret", "open"));
  EXPECT_EQ(leak.responses.at(0).error_code, denied_topic);

  // Denying one entry must not let its unchecked duplicate through.
  CreateTopicsRequest twins = creating({"twin", "twin"});
  add_schedule(twins.topics[0].configs, "secret");
  const auto refused = co_await broker.ask<CreateTopicsResponse>(twins);
  EXPECT_EQ(refused.topics.at(0).error_code, ErrorCode::invalid_request);
}
TEST(PartialAccess, a_schedule_needs_access_to_its_records_target_and_group) { with_broker(schedule_story); }

task<void> streams_schedule_story(TestBroker& broker) {
  co_await allow_some_schedules(broker);
  FindCoordinatorRequest find;
  find.coordinator_keys = {"ours"};
  co_await broker.ask<FindCoordinatorResponse>(find);
  co_await runtime::sleep_ms(1000);  // until the coordinator has loaded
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
  const auto response = co_await broker.ask<StreamsGroupHeartbeatResponse>(request);
  EXPECT_EQ(response.error_code, ErrorCode::none) << response.error_message.value_or("");
  std::string details;
  for (const auto& status : response.status.value()) details += status.status_detail;
  EXPECT_THAT(details, ::testing::HasSubstr("Write permission on the target"));
  EXPECT_EQ(broker.broker().replicas.first_shard().image->find_topic("new"), nullptr);
}
TEST(PartialAccess, a_streams_topology_needs_access_to_the_target_of_a_schedule) {
  with_broker(streams_schedule_story);
}

task<void> cluster_story(TestBroker& broker) {
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow_on_cluster(describe).allow_on_cluster(alter); });
  DescribeClusterRequest request;
  request.include_cluster_authorized_operations = true;
  EXPECT_EQ((co_await broker.ask<DescribeClusterResponse>(request)).cluster_authorized_operations, 1 << 7 | 1 << 8);
}
TEST(PartialAccess, describe_cluster_returns_the_authorized_operations) { with_broker(cluster_story); }

task<void> create_story(TestBroker& broker) {
  allow_only(broker, [](RuleAuthorizer& rules) {
    rules.allow(create, topic, "mine").allow(create, topic, "known").allow(describe_configs, topic, "known");
  });
  const auto answer =
      co_await broker.ask<CreateTopicsResponse>(creating({"mine", "theirs", "known", "twice", "twice"}));
  std::map<std::string, CreateTopicsResponse::CreatableTopicResult> by_name;
  for (const auto& one : answer.topics) by_name[one.name] = one;
  EXPECT_EQ(by_name["mine"].error_code, ErrorCode::none);
  EXPECT_EQ(by_name["mine"].topic_config_error_code, denied_topic);
  EXPECT_EQ(by_name["mine"].num_partitions, -1);
  EXPECT_EQ(by_name["known"].topic_config_error_code, ErrorCode::none);
  EXPECT_EQ(by_name["known"].num_partitions, 1);
  EXPECT_EQ(by_name["theirs"].error_code, denied_topic);
  EXPECT_EQ(by_name["theirs"].error_message, "Authorization failed.");
  EXPECT_EQ(by_name["twice"].error_code, ErrorCode::invalid_request);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow_on_cluster(create); });
  EXPECT_EQ((co_await broker.ask<CreateTopicsResponse>(creating({"a.b"}))).topics.at(0).error_code, ErrorCode::none);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(create, topic, "a_b"); });
  EXPECT_EQ((co_await broker.ask<CreateTopicsResponse>(creating({"a_b"}))).topics.at(0).error_message,
            "Topic 'a_b' collides with another topic");
}
TEST(PartialAccess, create_topics_needs_topic_or_cluster_permission_and_hides_configs) { with_broker(create_story); }

task<void> delete_story(TestBroker& broker) {
  co_await make_topics(broker, {"mine", "seen", "hidden"});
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
  auto answer = co_await broker.ask<DeleteTopicsResponse>(by_id);
  EXPECT_EQ(answer.responses.at(0).name, "seen");
  EXPECT_EQ(answer.responses.at(0).error_code, denied_topic);
  EXPECT_EQ(answer.responses.at(1).name, std::nullopt);
  EXPECT_EQ(answer.responses.at(1).error_code, denied_topic);
  DeleteTopicsRequest by_name;
  for (const auto* name : {"mine", "seen", "hidden", "missing", "unknown"}) by_name.topics.emplace_back().name = name;
  answer = co_await broker.ask<DeleteTopicsResponse>(by_name);
  std::map<std::string, ErrorCode> errors;
  for (const auto& one : answer.responses) errors[*one.name] = one.error_code;
  EXPECT_EQ(errors, (std::map<std::string, ErrorCode>{{"mine", ErrorCode::none},
                                                      {"seen", denied_topic},
                                                      {"hidden", denied_topic},
                                                      {"missing", ErrorCode::unknown_topic_or_partition},
                                                      {"unknown", denied_topic}}));
  EXPECT_EQ(broker.broker().replicas.first_shard().image->find_topic("mine"), nullptr);
  EXPECT_NE(broker.broker().replicas.first_shard().image->find_topic("seen"), nullptr);
}
TEST(PartialAccess, delete_topics_needs_topic_permission_and_hides_other_topics) { with_broker(delete_story); }

task<void> data_story(TestBroker& broker) {
  co_await make_topics(broker, {"mine", "theirs"});
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(write, topic, "mine").allow(read, topic, "mine"); });
  const auto id_of = [&](std::string_view name) {
    return broker.broker().replicas.first_shard().image->find_topic(name)->id;
  };
  ProduceRequest produce;
  produce.acks = 1;
  for (const auto* name : {"theirs", "mine"}) {
    auto& one = produce.topic_data.emplace_back();
    one.topic_id = id_of(name);
    one.partition_data.emplace_back().records = Records(ByteView());
  }
  produce.topic_data.emplace_back().topic_id = {1, 2};
  produce.topic_data.back().partition_data.emplace_back().records = Records(ByteView());
  const auto produced = co_await broker.ask<ProduceResponse>(produce);
  EXPECT_EQ(produced.responses.at(0).partition_responses.at(0).error_code, denied_topic);
  EXPECT_NE(produced.responses.at(1).partition_responses.at(0).error_code, denied_topic);
  EXPECT_EQ(produced.responses.at(2).partition_responses.at(0).error_code, ErrorCode::unknown_topic_id);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(write, topic, "missing").allow(read, topic, "mine"); });
  ProduceRequest by_name;
  by_name.acks = 1;
  by_name.topic_data.emplace_back().name = "missing";
  by_name.topic_data.back().partition_data.emplace_back().records = Records(ByteView());
  const auto refused = co_await broker.ask<ProduceResponse>(by_name, 12);
  EXPECT_EQ(refused.responses.at(0).partition_responses.at(0).error_code, ErrorCode::unknown_topic_or_partition);

  FetchRequest fetch;
  fetch.session_epoch = 0;
  for (const auto* name : {"theirs", "mine"}) {
    auto& one = fetch.topics.emplace_back();
    one.topic_id = id_of(name);
    one.partitions.emplace_back().partition_max_bytes = 1000;
  }
  const auto fetched = co_await broker.ask<FetchResponse>(fetch);
  EXPECT_EQ(fetched.responses.at(0).partitions.at(0).error_code, denied_topic);
  EXPECT_EQ(fetched.responses.at(1).partitions.at(0).error_code, ErrorCode::none);
}
TEST(PartialAccess, produce_and_fetch_authorize_per_topic) { with_broker(data_story); }

task<void> producer_id_story(TestBroker& broker) {
  InitProducerIdRequest request;
  request.transactional_id.reset();
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(read, topic, "t"); });
  EXPECT_EQ((co_await broker.ask<InitProducerIdResponse>(request, 4)).error_code, denied_cluster);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(write, topic, "t"); });
  EXPECT_EQ((co_await broker.ask<InitProducerIdResponse>(request, 4)).error_code, ErrorCode::none);
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow_on_cluster(idempotent_write); });
  EXPECT_EQ((co_await broker.ask<InitProducerIdResponse>(request, 4)).error_code, ErrorCode::none);
}
TEST(PartialAccess, init_producer_id_needs_idempotent_write_or_write_on_any_topic) { with_broker(producer_id_story); }

task<void> group_story(TestBroker& broker) {
  co_await make_topics(broker, {"mine", "theirs"});
  const auto id_of = [&](std::string_view name) {
    return broker.broker().replicas.first_shard().image->find_topic(name)->id;
  };
  const auto committing = [&](std::string name) {
    OffsetCommitRequest request;
    request.group_id = std::move(name);
    for (const auto* one : {"mine", "theirs"}) {
      auto& asked = request.topics.emplace_back();
      asked.topic_id = id_of(one);
      asked.partitions.emplace_back().committed_offset = 5;
    }
    return request;
  };
  FindCoordinatorRequest find;
  find.coordinator_keys = {"other"};
  allow_only(broker, [](RuleAuthorizer& rules) {
    rules.allow(read, group, "g").allow(describe, group, "g").allow(read, topic, "mine");
  });
  auto place = co_await broker.ask<FindCoordinatorResponse>(find);
  EXPECT_EQ(place.coordinators.at(0).error_code, denied_group);
  EXPECT_EQ(broker.broker().replicas.first_shard().image->find_topic("__consumer_offsets"), nullptr)
      << "an unauthorized request created the topic";
  find.coordinator_keys = {"g"};
  place = co_await broker.ask<FindCoordinatorResponse>(find);
  EXPECT_EQ(place.coordinators.at(0).error_code, ErrorCode::none);
  const auto committed = co_await broker.ask<OffsetCommitResponse>(committing("g"));
  EXPECT_EQ(committed.topics.at(0).partitions.at(0).error_code, ErrorCode::none);
  EXPECT_EQ(committed.topics.at(1).partitions.at(0).error_code, denied_topic);

  allow_all(broker);
  co_await broker.ask<OffsetCommitResponse>(committing("g"));
  co_await broker.ask<OffsetCommitResponse>(committing("other"));
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow(describe, group, "g").allow(describe, topic, "mine"); });
  OffsetFetchRequest fetch;
  for (const auto* name : {"g", "other"}) {
    auto& asked = fetch.groups.emplace_back();
    asked.group_id = name;
    asked.topics.reset();
  }
  const auto fetched = co_await broker.ask<OffsetFetchResponse>(fetch);
  EXPECT_EQ(fetched.groups.at(0).topics.size(), 1U);
  EXPECT_EQ(fetched.groups.at(0).topics.at(0).topic_id, id_of("mine"));
  EXPECT_EQ(fetched.groups.at(1).error_code, denied_group);

  const auto listed = co_await broker.ask<ListGroupsResponse>(ListGroupsRequest{});
  EXPECT_EQ(listed.groups.size(), 1U);
  EXPECT_EQ(listed.groups.at(0).group_id, "g");
  allow_only(broker, [](RuleAuthorizer& rules) { rules.allow_on_cluster(describe); });
  EXPECT_EQ((co_await broker.ask<ListGroupsResponse>(ListGroupsRequest{})).groups.size(), 2U);
}
TEST(PartialAccess, group_offsets_need_group_and_topic_permissions) { with_broker(group_story); }

task<void> config_story(TestBroker& broker) {
  co_await make_topics(broker, {"mine", "theirs"});
  allow_only(broker, [](RuleAuthorizer& rules) {
    rules.allow(describe_configs, topic, "mine").allow(alter_configs, topic, "mine");
  });
  DescribeConfigsRequest describing;
  IncrementalAlterConfigsRequest altering;
  for (const auto& [type, name] : {std::pair<int8_t, const char*>{4, "1"}, {2, "theirs"}, {2, "mine"}, {32, "g"}}) {
    auto& one = describing.resources.emplace_back();
    one.resource_type = type;
    one.resource_name = name;
    one.configuration_keys.reset();
    auto& other = altering.resources.emplace_back();
    other.resource_type = type;
    other.resource_name = name;
  }
  auto& change = altering.resources.at(2).configs.emplace_back();
  change.name = "retention.ms";
  change.value = "1000";
  std::vector<ErrorCode> described;
  const auto described_configs = co_await broker.ask<DescribeConfigsResponse>(describing);
  for (const auto& one : described_configs.results) described.push_back(one.error_code);
  EXPECT_THAT(described, ElementsAre(ErrorCode::none, denied_cluster, denied_topic, denied_group));
  std::vector<ErrorCode> altered;
  const auto alter_response = co_await broker.ask<IncrementalAlterConfigsResponse>(altering);
  for (const auto& one : alter_response.responses) altered.push_back(one.error_code);
  EXPECT_THAT(altered, ElementsAre(denied_cluster, denied_topic, ErrorCode::none, denied_group));
}
TEST(PartialAccess, configs_are_authorized_per_resource) { with_broker(config_story); }

// Even if the broker rejects one of two changes to a resource before forwarding, the other still counts as a duplicate.
task<void> repeated_story(TestBroker& broker) {
  allow_only(broker, [](RuleAuthorizer&) {});
  broker.broker().check_config = [](const metadata::ConfigMap& effective) -> task<result<void, std::string>> {
    if (effective.contains("ssl.keystore.location")) co_return fail(std::string("no such file"));
    co_return result<void, std::string>{};
  };
  IncrementalAlterConfigsRequest altering;
  for (const char* name : {"ssl.keystore.location", "log.retention.ms"}) {
    auto& resource = altering.resources.emplace_back();
    resource.resource_type = static_cast<int8_t>(metadata::ResourceType::broker);
    resource.resource_name = "1";
    auto& change = resource.configs.emplace_back();
    change.name = name;
    change.value = "1000";
  }
  std::vector<ErrorCode> altered;
  const auto alter_response = co_await broker.ask<IncrementalAlterConfigsResponse>(altering);
  for (const auto& one : alter_response.responses) altered.push_back(one.error_code);
  EXPECT_THAT(altered, ElementsAre(ErrorCode::invalid_request, ErrorCode::invalid_request));
}
TEST(PartialAccess, duplicate_resources_are_rejected_before_authorization) { with_broker(repeated_story); }

}  // namespace
}  // namespace moldau::broker
