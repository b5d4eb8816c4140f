// Tests the schedule topic rules of metadata/config/schedule_rules.h through controller requests.
#include <gmock/gmock.h>

#include "controller/world_for_test.h"
#include "metadata/config/retired_settings.h"
#include "metadata/config/schedule_rules.h"

namespace moldau::controller {
namespace {

class ScheduleTopics : public ::testing::Test {
 protected:
  using ApiError = metadata::ApiError;
  using ErrorCode = protocol::ErrorCode;
  using Settings = std::map<std::string, std::optional<std::string>>;  // a null value deletes the config
  static constexpr const char* target = "moldau.schedule.target";
  static constexpr const char* delay = "moldau.schedule.delay.ms";
  static constexpr const char* marker = "max.compaction.lag.ms";

  ScheduleTopics() { world.create("t", 2); }

  static ApiError error_of(const auto& result) { return {result.error_code, result.error_message.value_or("")}; }
  static void expect_ok(const ApiError& error) { EXPECT_TRUE(error.is_none()) << error.message; }
  static void expect_rejected(const ApiError& error, const char* substring,
                              ErrorCode code = ErrorCode::invalid_config) {
    EXPECT_EQ(error.code, code) << substring;
    EXPECT_THAT(error.message, ::testing::HasSubstr(substring));
  }

  static protocol::CreateTopicsRequest create_request(const std::string& name, const Settings& settings,
                                                      int32_t partitions = 1, int16_t factor = 1) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back({name, partitions, factor, {}, {}, {}});
    for (const auto& [key, value] : settings) request.topics[0].configs.push_back({key, value, {}});
    return request;
  }
  ApiError create(const std::string& name, const Settings& settings, int32_t partitions = 1, int16_t factor = 1) {
    return error_of(world.send(create_request(name, settings, partitions, factor)).response.topics.at(0));
  }
  // Alters the configs of all given topics in one request, and returns the last topic's result.
  template <class Request = protocol::IncrementalAlterConfigsRequest>
  ApiError alter_all(const std::map<std::string, Settings>& topics) {
    Request request;
    for (const auto& [name, settings] : topics) {
      auto& resource = request.resources.emplace_back();
      resource.resource_type = static_cast<int8_t>(metadata::ResourceType::topic);
      resource.resource_name = name;
      for (const auto& [key, value] : settings) {
        auto& config = resource.configs.emplace_back();
        config.name = key;
        config.value = value;
        if constexpr (requires { config.config_operation; }) config.config_operation = value ? 0 : 1;
      }
    }
    return error_of(world.send(request).response.responses.back());
  }
  ApiError alter(const std::string& name, const Settings& settings) { return alter_all({{name, settings}}); }
  ApiError replace(const std::string& name, const Settings& settings) {
    return alter_all<protocol::AlterConfigsRequest>({{name, settings}});
  }
  ApiError add_partitions(const std::vector<std::string>& names, int32_t count,
                          const std::vector<int32_t>& replicas = {}) {
    protocol::CreatePartitionsRequest request;
    for (const std::string& name : names) request.topics.push_back({name, count, std::nullopt, {}});
    if (!replicas.empty()) request.topics[0].assignments.emplace().emplace_back().broker_ids = replicas;
    return error_of(world.send(request).response.results.back());
  }
  ApiError reassign(const std::string& name, const std::vector<int32_t>& replicas) {
    protocol::AlterPartitionReassignmentsRequest request;
    request.topics.emplace_back().name = name;
    request.topics[0].partitions.emplace_back().replicas = replicas;
    return error_of(world.send(request).response.responses.at(0).partitions.at(0));
  }
  void replace_with_kafka(int32_t id) {
    metadata::Broker broker = *world.image().find_broker(id);
    broker.features.erase(std::string(metadata::schedules_feature));
    world.append({metadata::broker_record(broker, world.image().metadata_version())});
  }
  metadata::ConfigMap stored(const std::string& name) {
    return world.image().find_configs(metadata::ResourceType::topic, name);
  }
  metadata::ConfigMap described_read_only(const std::string& name) {
    protocol::DescribeConfigsRequest request;
    request.resources.push_back({static_cast<int8_t>(metadata::ResourceType::topic), name, std::nullopt, {}});
    const auto response = metadata::describe_configs(request, world.make_options().config, world.image());
    metadata::ConfigMap found;
    for (const auto& config : response.results.at(0).configs)
      if (config.read_only) found[config.name] = config.value.value_or("");
    return found;
  }
  static metadata::ConfigMap with_implied(metadata::ConfigMap settings) {
    settings.insert({{"cleanup.policy", "delete"},
                     {"message.timestamp.type", "LogAppendTime"},
                     {marker, "9223372036854775806"},
                     {"retention.ms", "-1"},
                     {"retention.bytes", "-1"}});
    return settings;
  }

  test::World world{3};
};

TEST_F(ScheduleTopics, all_apis_reject_invalid_configs) {
  world.create("small", 1);
  const std::vector<std::pair<Settings, const char*>> cases = {
      {{{target, "missing"}}, "does not exist"},
      {{{target, "t,small"}}, "name of one topic"},
      {{{target, "__consumer_offsets"}}, "internal"},
      {{{target, " s "}}, "cycle"},
      {{{target, "small"}}, "fewer partitions"},
      {{{target, "t"}, {"moldau.schedule.priorities", "2"}}, "Set moldau.schedule.group"},
      {{{target, "t"}, {"moldau.schedule.group", std::string(1001, 'g')}}, "1000 bytes"},
      {{{target, "t"}, {"cleanup.policy", "delete,compact"}}, "compacted"},
      {{{target, "t"}, {"message.timestamp.type", "CreateTime"}}, "LogAppendTime"},
      {{{target, "t"}, {"moldau.durable.acks", "true"}}, "durable"},
      {{{delay, "5"}}, "only for schedule topics"},
  };
  for (const auto& [settings, substring] : cases) expect_rejected(create("s", settings, 2), substring);
  expect_ok(create("s", {}, 2));
  for (const auto& [settings, substring] : cases) {
    expect_rejected(alter("s", settings), substring);
    expect_rejected(replace("s", settings), substring);
  }
  EXPECT_TRUE(stored("s").empty());
  expect_rejected(create("__consumer_offsets", {{target, "t"}}), "cannot be a schedule topic");
}

TEST_F(ScheduleTopics, form_chains_but_no_cycles) {
  for (const char* name : {"a", "b"}) world.create(name, 2);
  expect_rejected(alter_all({{"a", Settings{{target, " b"}}}, {"b", Settings{{target, "a"}}}}), "cycle");
  expect_ok(alter("b", {{target, "t"}}));
  expect_rejected(alter("t", {{target, "a"}}), "cycle");
  world.create("0");
  for (int i = 1; i <= 100; ++i) expect_ok(create(std::to_string(i), {{target, std::to_string(i - 1)}}));
  expect_rejected(create("101", {{target, "100"}}), "chain");
}

TEST_F(ScheduleTopics, are_created_and_grow_together_with_their_targets) {
  auto request = create_request("s", {{target, "new"}});
  request.topics.push_back(create_request("new", {}).topics[0]);
  world.send(request);
  EXPECT_EQ(stored("s"), with_implied({{target, "new"}}));
  expect_rejected(add_partitions({"s"}, 2), "Add partitions", ErrorCode::invalid_partitions);
  expect_ok(add_partitions({"s", "new"}, 2));
  EXPECT_EQ(world.image().find_topic("s")->partitions.size(), 2U);
}

TEST_F(ScheduleTopics, durable_acks_require_a_durable_target) {
  const Settings durable{{"moldau.durable.acks", "true"}};
  expect_ok(create("s", {{target, "t"}}));
  expect_rejected(alter("s", durable), "durable");
  expect_ok(alter("t", durable));
  expect_ok(alter("s", durable));
}

TEST_F(ScheduleTopics, outlive_their_targets) {
  expect_ok(create("s", {{target, "t"}}));
  protocol::DeleteTopicsRequest request;
  request.topics.emplace_back().name = "t";
  expect_ok(error_of(world.send(request).response.responses.at(0)));
  expect_ok(alter("s", {{delay, "5"}}));
  expect_ok(replace("s", {{target, "t"}}));
  expect_rejected(create("t", {{target, "s"}}), "cycle");
}

TEST_F(ScheduleTopics, keep_the_implied_settings) {
  expect_ok(create("s", {{"retention.ms", "7"}, {marker, "8"}}));
  expect_ok(alter("s", {{target, "t"}, {delay, "5"}}));
  EXPECT_EQ(stored("s"), with_implied({{target, "t"}, {delay, "5"}, {"retention.ms", "7"}}));
  expect_ok(alter("s", {{"retention.ms", std::nullopt}, {marker, std::nullopt}, {"cleanup.policy", std::nullopt}}));
  EXPECT_EQ(stored("s"), with_implied({{target, "t"}, {delay, "5"}}));
  expect_ok(replace("s", {{"retention.bytes", "9"}}));
  EXPECT_EQ(stored("s"), with_implied({{target, "t"}, {delay, "5"}, {"retention.bytes", "9"}}));
}

TEST_F(ScheduleTopics, stay_paused_until_the_marker_config_is_removed) {
  expect_ok(create("s", {{target, "t"}, {delay, "5"}}));
  expect_ok(alter("s", {{target, std::nullopt}}));
  expect_ok(replace("s", {}));
  EXPECT_EQ(stored("s"), with_implied({{delay, "5"}}));
  expect_rejected(alter("s", {{"message.timestamp.type", "CreateTime"}}), "LogAppendTime");
  expect_ok(alter("s", {{marker, std::nullopt}, {delay, std::nullopt}}));
  EXPECT_FALSE(metadata::is_schedule_topic(stored("s")));
}

TEST_F(ScheduleTopics, are_not_placed_on_kafka_brokers) {
  replace_with_kafka(3);
  expect_ok(create("wide", {}, 9, 3));
  expect_rejected(create("s", {{target, "wide"}}, 4, 3), "Only 2 broker(s)", ErrorCode::invalid_replication_factor);
  expect_ok(create("s", {{target, "wide"}}, 4, 2));
  expect_ok(add_partitions({"s"}, 8));
  for (size_t i = 0; i < 8; ++i) EXPECT_FALSE(world.partition("s", i).has_replica(3));

  auto manual = create_request("manual", {{target, "t"}}, -1, -1);
  manual.topics[0].assignments.emplace_back().broker_ids = {1, 3};
  for (const ApiError& error :
       {error_of(world.send(manual).response.topics.at(0)), add_partitions({"s"}, 9, {1, 3}), reassign("s", {1, 3})})
    expect_rejected(error, "broker 3", ErrorCode::invalid_replica_assignment);
  expect_ok(create("everywhere", {}, 1, 3));
  expect_rejected(alter("everywhere", {{target, "t"}}), "broker 3");
}

TEST_F(ScheduleTopics, can_be_managed_after_kafka_has_taken_over_a_replica) {
  expect_ok(create("s", {{target, "t"}}, 1, 3));
  replace_with_kafka(3);
  expect_ok(alter("s", {{target, std::nullopt}}));
  expect_ok(alter("s", {{target, "t"}}));
  expect_ok(reassign("s", {1, 2, 3}));
  expect_ok(reassign("s", {1, 2}));
}

TEST_F(ScheduleTopics, moldau_configs_are_described_as_read_only) {
  const auto created =
      world.send(create_request("s", {{target, "t"}, {"moldau.durable.acks", "false"}})).response.topics.at(0);
  for (const auto& config : created.configs.value())
    EXPECT_EQ(config.read_only, config.name.starts_with("moldau.")) << config.name;
  EXPECT_EQ(described_read_only("s"), (metadata::ConfigMap{{target, "t"}, {"moldau.durable.acks", "false"}}));
}

TEST_F(ScheduleTopics, retired_configs_are_rejected_reported_and_removable) {
  const std::string key = "moldau.delivery.delay.ms";
  expect_rejected(create("s", {{key, "5"}}), "--deliver-to");
  expect_rejected(alter("t", {{"moldau.delivery.priorities", "5"}}), "--deliver-to");
  for (int i = 0; i < 23; ++i) {
    protocol::ConfigRecord record;
    record.resource_type = static_cast<int8_t>(metadata::ResourceType::topic);
    record.resource_name = world.create(std::to_string(i)).name;
    record.name = key;
    record.value = "5";
    world.append({{record, 0}});
  }
  const auto lines = metadata::retired_settings_errors(world.image());
  ASSERT_EQ(lines.size(), 21U);
  EXPECT_THAT(lines.front(), ::testing::ContainsRegex("topic 0 .*" + key + ".*--deliver-to"));
  EXPECT_THAT(lines.back(), ::testing::StartsWith("3 more"));
  expect_ok(alter("0", {{"retention.ms", "7"}}));
  EXPECT_EQ(described_read_only("0"), (metadata::ConfigMap{{key, "5"}}));
  expect_ok(alter("0", {{key, std::nullopt}}));
  EXPECT_FALSE(stored("0").contains(key));
}

}  // namespace
}  // namespace moldau::controller
