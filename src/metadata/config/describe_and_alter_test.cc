#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "metadata/config/alter_configs.h"
#include "metadata/config/config_checks.h"
#include "metadata/config/describe_configs.h"
#include "metadata/config/load_node_config.h"
#include "metadata/config/topic_defaults.h"
#include "metadata/delta.h"

namespace moldau::metadata {
namespace {

using protocol::ErrorCode;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

using Fields = std::vector<std::string>;

Fields split_tabs(const std::string& line) {
  Fields fields(1);
  for (const char c : line) {
    if (c == '\t')
      fields.emplace_back();
    else
      fields.back().push_back(c);
  }
  return fields;
}

std::string to_tsv_field(const std::optional<std::string>& text) { return text.value_or("\\N"); }
std::optional<std::string> from_tsv_field(const std::string& field) {
  if (field == "\\N") return std::nullopt;
  return field;
}

MetadataRecord make_topic_record(std::string name, int64_t id) {
  protocol::TopicRecord record;
  record.name = std::move(name);
  record.topic_id = Uuid{7, id};
  return {std::move(record), 0};
}

MetadataRecord make_config_record(ResourceType type, std::string resource, std::string name,
                                  std::optional<std::string> value) {
  protocol::ConfigRecord record;
  record.resource_type = static_cast<int8_t>(type);
  record.resource_name = std::move(resource);
  record.name = std::move(name);
  record.value = std::move(value);
  return {std::move(record), 0};
}

// A single-node cluster whose metadata changes only by replaying records.
struct Cluster {
  ConfigMap static_config;
  MetadataImagePtr image = std::make_shared<MetadataImage>();

  [[nodiscard]] ConfigContext context() const { return {.node_id = 1, .static_config = &static_config}; }

  void replay(const MetadataRecords& records) {
    MetadataDelta delta(image);
    for (const auto& record : records) {
      const auto applied = delta.apply(record);
      ASSERT_TRUE(applied) << applied.error();
    }
    image = delta.finish(image->offset + 1, LeaderEpoch(1), 0);
  }

  protocol::DescribeConfigsResponse describe(int8_t type, std::string name, std::vector<std::string> keys = {}) const {
    protocol::DescribeConfigsRequest request;
    request.include_synonyms = true;
    request.resources.push_back(
        {.resource_type = type, .resource_name = std::move(name), .configuration_keys = std::move(keys)});
    return describe_configs(request, context(), *image);
  }

  struct Op {
    int8_t operation;
    std::string key;
    std::optional<std::string> value;
  };
  AlterConfigsResult<protocol::IncrementalAlterConfigsResponse> alter(int8_t type, std::string name,
                                                                      std::vector<Op> ops, bool validate_only = false) {
    protocol::IncrementalAlterConfigsRequest request;
    request.validate_only = validate_only;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = type;
    resource.resource_name = std::move(name);
    for (auto& op : ops)
      resource.configs.push_back({.name = op.key, .config_operation = op.operation, .value = op.value});
    auto altered = incremental_alter_configs(request, context(), *image);
    replay(altered.records);
    return altered;
  }
};

constexpr int8_t topic = 2, broker = 4, logger = 8, group = 32;
constexpr int8_t op_set = 0, op_delete = 1, op_append = 2, op_subtract = 3;

Cluster fresh_cluster() {
  Cluster cluster;
  protocol::FeatureLevelRecord elr;
  elr.name = eligible_leader_replicas_feature;
  elr.feature_level = 1;
  cluster.replay({{elr, 0},
                  make_config_record(ResourceType::broker, "", "min.insync.replicas", "1"),
                  make_topic_record("plain", 1),
                  make_topic_record("own", 2),
                  make_config_record(ResourceType::topic, "own", "cleanup.policy", "compact , delete"),
                  make_config_record(ResourceType::topic, "own", "retention.ms", " 1000 "),
                  make_config_record(ResourceType::topic, "own", "internal.segment.bytes", "4096"),
                  make_config_record(ResourceType::topic, "own", "preallocate", "TRUE"),
                  make_config_record(ResourceType::topic, "own", "min.cleanable.dirty.ratio", "0.25")});
  return cluster;
}

std::vector<std::string> lines_of(const protocol::DescribeConfigsResponse& response) {
  std::vector<std::string> lines;
  for (const auto& item : response.results[0].configs) {
    if (item.name.starts_with("moldau.")) continue;
    auto line = fmt::format("entry\t{}\t{}\t{}\t{}\t{}\t{}", item.name, to_tsv_field(item.value), item.config_source,
                            item.config_type, static_cast<int>(item.is_sensitive), static_cast<int>(item.read_only));
    for (const auto& synonym : item.synonyms)
      line += fmt::format("\t{}\t{}\t{}", synonym.name, to_tsv_field(synonym.value), synonym.source);
    lines.push_back(std::move(line));
  }
  return lines;
}

TEST(DescribeAndAlter, match_recorded_kafka_responses) {
  std::ifstream file(MOLDAU_SOURCE_DIR "/src/metadata/config/testdata/describe_and_alter.tsv");
  ASSERT_TRUE(file);
  auto cluster = fresh_cluster();
  cluster.static_config["broker.id"] = "1";
  std::vector<std::string> expected, actual;
  int describe_count = 0, altered = 0;
  const auto compare = [&] {
    std::ranges::sort(expected);
    std::ranges::sort(actual);
    EXPECT_EQ(actual.size(), expected.size());
    for (const auto& line : expected) EXPECT_TRUE(std::ranges::binary_search(actual, line)) << "Kafka: " << line;
    for (const auto& line : actual) EXPECT_TRUE(std::ranges::binary_search(expected, line)) << "Moldau: " << line;
    expected.clear();
    actual.clear();
  };
  for (std::string line; std::getline(file, line);) {
    const auto fields = split_tabs(line);
    if (fields[0] == "entry") {
      expected.push_back(line);
      continue;
    }
    compare();
    if (fields[0] == "static") {
      cluster.static_config[fields[1]] = fields[2];
    } else if (fields[0] == "describe") {
      const auto response = cluster.describe(static_cast<int8_t>(std::stoi(fields[1])), fields[2]);
      EXPECT_EQ(response.results[0].error_code, static_cast<ErrorCode>(std::stoi(fields[3]))) << line;
      actual = lines_of(response);
      ++describe_count;
    } else if (fields[0] == "alter") {
      std::vector<Cluster::Op> ops;
      for (std::size_t i = 5; i + 2 < fields.size(); i += 3)
        ops.push_back({static_cast<int8_t>(std::stoi(fields[i])), fields[i + 1], from_tsv_field(fields[i + 2])});
      const auto outcome = cluster.alter(static_cast<int8_t>(std::stoi(fields[1])), fields[2], ops, fields[3] == "1");
      const auto& resource_response = outcome.response.responses[0];
      EXPECT_EQ(resource_response.error_code, static_cast<ErrorCode>(std::stoi(fields[4])))
          << line << ": " << to_tsv_field(resource_response.error_message);
      EXPECT_EQ(resource_response.error_message.has_value(), resource_response.error_code != ErrorCode::none) << line;
      ++altered;
    }
  }
  compare();
  EXPECT_GT(describe_count, 15);
  EXPECT_GT(altered, 90);
}

TEST(DescribeConfigs, returns_only_requested_keys) {
  auto cluster = fresh_cluster();
  EXPECT_THAT(lines_of(cluster.describe(topic, "plain", {"retention.ms", "no.such.key"})),
              ElementsAre(HasSubstr("retention.ms\t604800000")));
}

TEST(DescribeConfigs, broker_configs_include_moldau_keys) {
  auto cluster = fresh_cluster();
  const auto response = cluster.describe(broker, "1", {"moldau.shards", "moldau.http.listener"});
  ASSERT_EQ(response.results[0].configs.size(), 2U);
  EXPECT_EQ(response.results[0].configs[0].value, "127.0.0.1:9644");
  EXPECT_EQ(response.results[0].configs[1].value, std::nullopt);
}

TEST(DescribeConfigs, wrong_broker_or_unknown_resource_type_is_invalid_request) {
  auto cluster = fresh_cluster();
  for (const auto& [type, name] : std::vector<std::pair<int8_t, std::string>>{
           {broker, "2"}, {broker, "x"}, {logger, ""}, {logger, "2"}, {1, "x"}, {64, "x"}, {group, ""}}) {
    const auto response = cluster.describe(type, name);
    EXPECT_EQ(response.results[0].error_code, ErrorCode::invalid_request) << int{type} << name;
    EXPECT_NE(response.results[0].error_message, "");
  }
}

TEST(AlterConfigs, unchanged_value_writes_no_record_except_for_brokers) {
  auto cluster = fresh_cluster();
  EXPECT_EQ(cluster.alter(topic, "plain", {{op_set, "retention.ms", "5"}}).records.size(), 1U);
  EXPECT_EQ(cluster.alter(topic, "plain", {{op_set, "retention.ms", "5"}}).records.size(), 0U);
  EXPECT_EQ(cluster.alter(topic, "plain", {{op_delete, "retention.bytes", std::nullopt}}).records.size(), 0U);
  EXPECT_EQ(cluster.alter(broker, "", {{op_set, "message.max.bytes", "5"}}).records.size(), 1U);
  EXPECT_EQ(cluster.alter(broker, "", {{op_set, "message.max.bytes", "5"}}).records.size(), 1U);
}

TEST(AlterConfigs, controller_alters_configs_of_any_registered_node) {
  auto cluster = fresh_cluster();
  protocol::RegisterBrokerRecord registration;
  registration.broker_id = 7;
  cluster.replay({{registration, 0}});
  ConfigContext controller{.node_id = 100, .static_config = &cluster.static_config, .is_controller = true};
  protocol::IncrementalAlterConfigsRequest request;
  for (const auto* name : {"7", "8", "100"}) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = broker;
    resource.resource_name = name;
    resource.configs.push_back(
        {.name = "follower.replication.throttled.rate", .config_operation = op_set, .value = "1000"});
  }
  const auto altered = incremental_alter_configs(request, controller, *cluster.image);
  EXPECT_EQ(altered.response.responses[0].error_code, ErrorCode::none)
      << altered.response.responses[0].error_message.value_or("");
  EXPECT_EQ(altered.response.responses[1].error_code, ErrorCode::broker_id_not_registered);
  EXPECT_EQ(altered.response.responses[2].error_code, ErrorCode::none) << "the controller itself";
}

TEST(AlterConfigs, controller_does_not_validate_brokers_against_its_static_config) {
  auto cluster = fresh_cluster();
  const auto error_of = [&](bool is_controller, std::string name, std::string value) {
    protocol::IncrementalAlterConfigsRequest request;
    request.resources.push_back({.resource_type = broker, .resource_name = "1"});
    request.resources[0].configs.push_back({.name = std::move(name), .value = std::move(value)});
    const ConfigContext context{.node_id = 1, .static_config = &cluster.static_config, .is_controller = is_controller};
    return incremental_alter_configs(request, context, *cluster.image).response.responses[0].error_code;
  };
  EXPECT_EQ(error_of(false, "num.io.threads", "40"), ErrorCode::invalid_request)
      << "the thread count would more than double";
  EXPECT_EQ(error_of(true, "num.io.threads", "40"), ErrorCode::none);
  EXPECT_EQ(error_of(true, "log.retention.ms", "0"), ErrorCode::invalid_request)
      << "invalid regardless of the static config";
}

TEST(AlterConfigs, stored_key_removed_in_kafka_4_does_not_block_changes) {
  auto cluster = fresh_cluster();
  cluster.replay({make_config_record(ResourceType::topic, "plain", "message.format.version", "2.8")});
  EXPECT_EQ(cluster.alter(topic, "plain", {{op_set, "retention.ms", "5"}}).records.size(), 1U);
  EXPECT_EQ(cluster.alter(topic, "plain", {{op_set, "message.format.version", "3.0"}}).records.size(), 0U);
}

TEST(AlterConfigs, invalid_config_fails_only_its_own_resource) {
  auto cluster = fresh_cluster();
  protocol::IncrementalAlterConfigsRequest request;
  for (const auto* name : {"plain", "own"}) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = topic;
    resource.resource_name = name;
    resource.configs.push_back({.name = "retention.ms", .config_operation = op_set, .value = "5"});
  }
  request.resources[0].configs.push_back({.name = "segment.bytes", .config_operation = op_set, .value = "5"});
  const auto altered = incremental_alter_configs(request, cluster.context(), *cluster.image);
  EXPECT_EQ(altered.records.size(), 1U);
  EXPECT_EQ(altered.response.responses[0].error_code, ErrorCode::invalid_config);
  EXPECT_THAT(*altered.response.responses[0].error_message, HasSubstr("1048576"));
  EXPECT_EQ(altered.response.responses[1].error_code, ErrorCode::none);
}

TEST(AlterConfigs, rejects_duplicate_resources_and_keys) {
  auto cluster = fresh_cluster();
  EXPECT_EQ(cluster.alter(topic, "plain", {{op_set, "retention.ms", "5"}, {op_set, "retention.ms", "6"}})
                .response.responses[0]
                .error_code,
            ErrorCode::invalid_request);
  protocol::IncrementalAlterConfigsRequest request;
  for (int i = 0; i < 2; ++i) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = topic;
    resource.resource_name = "plain";
  }
  for (const auto& item : incremental_alter_configs(request, cluster.context(), *cluster.image).response.responses)
    EXPECT_EQ(item.error_code, ErrorCode::invalid_request);
}

TEST(AlterConfigs, append_and_subtract_change_lists) {
  auto cluster = fresh_cluster();
  cluster.alter(topic, "plain", {{op_append, "cleanup.policy", "compact"}});
  EXPECT_EQ(cluster.image->find_configs(ResourceType::topic, "plain").at("cleanup.policy"), "delete,compact");
  cluster.alter(topic, "plain", {{op_subtract, "cleanup.policy", "delete,nothing"}});
  EXPECT_EQ(cluster.image->find_configs(ResourceType::topic, "plain").at("cleanup.policy"), "compact");
}

TEST(AlterConfigs, legacy_alter_configs_replaces_all_overrides) {
  auto cluster = fresh_cluster();
  protocol::AlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = topic;
  resource.resource_name = "own";
  resource.configs.push_back({.name = "retention.ms", .value = "7"});
  const auto altered = alter_configs(request, cluster.context(), *cluster.image);
  EXPECT_EQ(altered.response.responses[0].error_code, ErrorCode::none);
  cluster.replay(altered.records);
  EXPECT_EQ(cluster.image->find_configs(ResourceType::topic, "own"), (ConfigMap{{"retention.ms", "7"}}));
  request.resources[0].resource_type = logger;
  EXPECT_EQ(alter_configs(request, cluster.context(), *cluster.image).response.responses[0].error_code,
            ErrorCode::invalid_request);
}

// Admin UIs display the documentation next to the value.
TEST(DescribeConfigs, documents_every_setting_on_request) {
  const auto cluster = fresh_cluster();
  protocol::DescribeConfigsRequest request;
  for (const auto& [type, name] : {std::pair{topic, "plain"}, std::pair{broker, "1"}, std::pair{group, "g"}})
    request.resources.push_back({.resource_type = type, .resource_name = name, .configuration_keys = std::nullopt});
  for (const auto& result : describe_configs(request, cluster.context(), *cluster.image).results)
    for (const auto& entry : result.configs) EXPECT_FALSE(entry.documentation) << entry.name;
  request.include_documentation = true;
  for (const auto& result : describe_configs(request, cluster.context(), *cluster.image).results) {
    EXPECT_GT(result.configs.size(), 10U);
    for (const auto& entry : result.configs) {
      ASSERT_TRUE(entry.documentation) << entry.name;
      EXPECT_TRUE(entry.documentation->ends_with(".")) << entry.name << ": " << *entry.documentation;
    }
  }
}

TEST(AlterConfigs, validate_only_writes_no_records) {
  auto cluster = fresh_cluster();
  EXPECT_TRUE(cluster.alter(topic, "plain", {{op_set, "retention.ms", "5"}}, true).records.empty());
}

TEST(AlterConfigs, rejects_unsupported_plugin_classes) {
  auto cluster = fresh_cluster();
  for (const auto& [key, value] : std::vector<std::pair<std::string, std::string>>{
           {"principal.builder.class", "com.example.Principals"},
           {"metric.reporters", "com.example.Reporter"},
           {"listener.name.outer.plain.sasl.server.callback.handler.class", "com.example.Ldap"}})
    EXPECT_EQ(cluster.alter(broker, "1", {{op_set, key, value}}).response.responses[0].error_code,
              ErrorCode::invalid_request)
        << key;
}

TEST(AlterConfigs, log_level_is_returned_and_not_persisted) {
  auto cluster = fresh_cluster();
  const auto altered = cluster.alter(logger, "1", {{op_set, "root", "DEBUG"}});
  EXPECT_EQ(altered.log_level, "DEBUG");
  EXPECT_TRUE(altered.records.empty());
  EXPECT_EQ(cluster.alter(logger, "1", {{op_set, "root", "LOUD"}}).response.responses[0].error_code,
            ErrorCode::invalid_config);
  EXPECT_EQ(cluster.alter(logger, "1", {{op_delete, "root", ""}}).response.responses[0].error_code,
            ErrorCode::invalid_request);
  EXPECT_EQ(cluster.alter(logger, "1", {{op_set, "kafka", "INFO"}}).response.responses[0].error_code,
            ErrorCode::invalid_config);
}

// Sets `configs` on a topic of a node with tiered storage, together with remote.storage.enable=true.
ErrorCode enable_tiering(const ConfigMap& configs, const std::string& name = "plain") {
  auto cluster = fresh_cluster();
  cluster.static_config = {{"moldau.remote.store", "/tier"}};
  if (name != "plain") cluster.replay({make_topic_record(name, 3)});
  std::vector<Cluster::Op> ops{{op_set, "remote.storage.enable", "true"}};
  for (const auto& [key, value] : configs) ops.push_back({op_set, key, value});
  return cluster.alter(topic, name, ops).response.responses[0].error_code;
}

TEST(AlterConfigs, tiering_needs_a_store_and_an_ordinary_topic_without_compaction) {
  EXPECT_EQ(enable_tiering({}), ErrorCode::none);
  EXPECT_EQ(enable_tiering({{"cleanup.policy", ""}}), ErrorCode::none);
  EXPECT_EQ(enable_tiering({{"cleanup.policy", "delete,compact"}}), ErrorCode::invalid_config);
  EXPECT_EQ(enable_tiering({}, "__remote_log_metadata"), ErrorCode::invalid_config);
  EXPECT_EQ(enable_tiering({}, "__consumer_offsets"), ErrorCode::invalid_config);
  auto without_store = fresh_cluster();
  EXPECT_EQ(
      without_store.alter(topic, "plain", {{op_set, "remote.storage.enable", "true"}}).response.responses[0].error_code,
      ErrorCode::invalid_config);
}

TEST(AlterConfigs, copy_lag_is_within_local_retention_and_that_within_total_retention) {
  struct Case {
    int total, local, lag;
    bool is_copy_disabled, is_valid;
  };
  const Case cases[] = {{10, 10, 10, false, true}, {10, 11, 0, false, false},  {10, -1, 0, false, false},
                        {-1, -1, 99, false, true}, {-1, 5, 6, false, false},   {10, -2, 10, false, true},
                        {10, 0, -1, false, true},  {10, -2, 11, false, false}, {10, 0, 1, false, false},
                        {10, -2, 0, true, true},   {10, 10, 0, true, true},    {10, 9, 0, true, false}};
  for (const std::string unit : {"ms", "bytes"})
    for (const Case& c : cases)
      EXPECT_EQ(enable_tiering({{"retention." + unit, std::to_string(c.total)},
                                {"local.retention." + unit, std::to_string(c.local)},
                                {"remote.copy.lag." + unit, std::to_string(c.lag)},
                                {"remote.log.copy.disable", c.is_copy_disabled ? "true" : "false"}}),
                c.is_valid ? ErrorCode::none : ErrorCode::invalid_config)
          << unit << " " << c.total << " " << c.local << " " << c.lag;
}

TEST(AlterConfigs, tiering_ends_only_with_consent_to_delete_the_remote_data) {
  auto cluster = fresh_cluster();
  cluster.replay({make_config_record(ResourceType::topic, "plain", "remote.storage.enable", "true")});
  const auto alter = [&](std::vector<Cluster::Op> ops) {
    return cluster.alter(topic, "plain", std::move(ops)).response.responses[0].error_code;
  };
  EXPECT_EQ(alter({{op_set, "remote.storage.enable", "false"}}), ErrorCode::invalid_config);
  EXPECT_EQ(alter({{op_delete, "remote.storage.enable", ""}}), ErrorCode::invalid_config);
  protocol::AlterConfigsRequest omitting;
  omitting.resources.push_back({.resource_type = topic, .resource_name = "plain"});
  EXPECT_EQ(alter_configs(omitting, cluster.context(), *cluster.image).response.responses[0].error_code,
            ErrorCode::invalid_config);
  EXPECT_EQ(alter({{op_delete, "remote.storage.enable", ""}, {op_set, "remote.log.delete.on.disable", "true"}}),
            ErrorCode::none);
  EXPECT_EQ(alter({{op_set, "local.retention.ms", "-1"}}), ErrorCode::none);  // unchecked without tiering
}

TEST(AlterConfigs, default_local_retention_is_within_default_retention) {
  auto cluster = fresh_cluster();
  cluster.static_config = {{"log.retention.hours", "1"}, {"log.retention.bytes", "9"}};
  const auto set = [&](const char* key, const char* value) {
    return cluster.alter(broker, "", {{op_set, key, value}}).response.responses[0].error_code;
  };
  EXPECT_EQ(set("log.local.retention.ms", "3600001"), ErrorCode::invalid_request);
  EXPECT_EQ(set("log.local.retention.bytes", "-1"), ErrorCode::invalid_request);
  EXPECT_EQ(set("log.remote.copy.lag.bytes", "10"), ErrorCode::invalid_request);
  EXPECT_EQ(set("log.local.retention.ms", "3600000"), ErrorCode::none);
  EXPECT_EQ(set("log.retention.ms", "5"), ErrorCode::invalid_request);
  cluster.static_config["log.remote.copy.lag.bytes"] = "10";
  EXPECT_EQ(set("log.segment.bytes", "2000000"), ErrorCode::none);
}

TEST(NewTopic, validates_overrides_and_describes_all_configs) {
  auto cluster = fresh_cluster();
  const TopicConfig defaults = topic_defaults(ConfigMap{{"log.cleaner.max.compaction.lag.ms", "10"}});
  EXPECT_TRUE(check_topic_configs({{"min.compaction.lag.ms", "10"}}, defaults).is_none());
  EXPECT_EQ(check_topic_configs({{"min.compaction.lag.ms", "11"}}, defaults).code, ErrorCode::invalid_config);
  EXPECT_EQ(check_topic_configs({{"retention.ms", "x"}}, defaults).code, ErrorCode::invalid_config);
  const auto configs = describe_new_topic({{"retention.ms", "5"}}, cluster.context(), *cluster.image);
  EXPECT_EQ(configs.size(), 37U);
}

TEST(GroupConfigs, must_be_within_broker_limits) {
  const auto error = [](const std::string& key, const std::string& value) {
    ConfigMap settings;
    settings.insert_or_assign(key, value);
    return check_group_configs(settings, {}).message;
  };
  EXPECT_EQ(error("consumer.session.timeout.ms", "44999"),
            "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive.");
  EXPECT_EQ(error("streams.num.warmup.replicas", "21"), "streams.num.warmup.replicas must be less than or equal to 20");
  EXPECT_EQ(error("streams.task.offset.interval.ms", "14999"),
            "streams.task.offset.interval.ms must be greater than or equal to 15000");
  EXPECT_EQ(error("streams.assignor.name", "other"),
            "streams.assignor.name: 'other' is not a registered task assignor. Use sticky.");
}

TEST(ListConfigResources, lists_resources_by_type) {
  auto cluster = fresh_cluster();
  cluster.replay({make_config_record(ResourceType::group, "g", "consumer.session.timeout.ms", "50000"),
                  make_config_record(ResourceType::client_metrics, "m", "interval.ms", "1000")});
  protocol::ListConfigResourcesRequest request;
  const auto names = [&](int16_t version) {
    std::vector<std::string> out;
    for (const auto& item : list_config_resources(request, version, *cluster.image).config_resources)
      out.push_back(fmt::format("{}:{}", item.resource_type, item.resource_name));
    return out;
  };
  EXPECT_THAT(names(1), ElementsAre("32:g", "16:m", "2:own", "2:plain"));
  EXPECT_THAT(names(0), ElementsAre("16:m"));
  request.resource_types = {topic};
  EXPECT_THAT(names(1), ElementsAre("2:own", "2:plain"));
  request.resource_types = {1};
  EXPECT_EQ(list_config_resources(request, 1, *cluster.image).error_code, ErrorCode::unsupported_version);
}

}  // namespace
}  // namespace moldau::metadata
