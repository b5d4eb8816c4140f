#include "metadata/config/config_tables.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

namespace moldau::metadata {
namespace {

int count_kafka_keys(ConfigTable table) {
  return static_cast<int>(
      std::ranges::count_if(config_keys(table), [](const ConfigKey& key) { return !key.name.starts_with("moldau."); }));
}

TEST(ConfigTables, contain_every_kafka_4_4_key) {
  EXPECT_EQ(count_kafka_keys(ConfigTable::broker), 379);
  EXPECT_EQ(count_kafka_keys(ConfigTable::topic), 38);
  EXPECT_EQ(count_kafka_keys(ConfigTable::group), 27);
  EXPECT_EQ(count_kafka_keys(ConfigTable::client_metrics), 3);
}

TEST(ConfigTables, key_definition_matches_schema) {
  const auto* key = find_node_key("log.segment.bytes");
  ASSERT_NE(key, nullptr);
  EXPECT_EQ(key->type, ConfigType::int_);
  EXPECT_EQ(key->default_value, "1073741824");
  EXPECT_EQ(key->allowed.kind, Validator::Kind::range);
  EXPECT_EQ(key->allowed.minimum, 1048576);
  EXPECT_EQ(key->update_mode, UpdateMode::cluster_wide);
  const auto* retention = find_config_key(ConfigTable::topic, "retention.ms");
  ASSERT_EQ(retention->broker_keys.size(), 3U);
  EXPECT_EQ(retention->broker_keys[2].name, "log.retention.hours");
  EXPECT_EQ(retention->broker_keys[2].unit, TimeUnit::hours);
}

TEST(ConfigTables, every_broker_synonym_exists) {
  for (const auto table : {ConfigTable::topic, ConfigTable::group})
    for (const auto& key : config_keys(table))
      for (const auto& broker : key.broker_keys) EXPECT_NE(find_node_key(broker.name), nullptr) << broker.name;
}

TEST(ConfigTables, lookup_strips_listener_prefix) {
  ASSERT_NE(find_node_key("listener.name.internal.num.network.threads"), nullptr);
  EXPECT_EQ(find_node_key("listener.name.internal.num.network.threads")->name, "num.network.threads");
  EXPECT_EQ(find_node_key("listener.name.sasl.plain.sasl.jaas.config")->name, "sasl.jaas.config");
  EXPECT_EQ(find_node_key("listener.name."), nullptr);
  EXPECT_EQ(find_node_key("listener.name.x.nothing"), nullptr);
}

TEST(ConfigTables, suggests_nearest_key_for_typo) {
  EXPECT_EQ(nearest_node_key("log.retention.hour"), "log.retention.hours");
  EXPECT_EQ(nearest_node_key("moldau.shard"), "moldau.shards");
  EXPECT_EQ(nearest_node_key("completely.unrelated.thing.here"), "");
}

// Reference Levenshtein distance, using the full matrix.
std::size_t reference_edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::vector<std::size_t>> cells(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i)
    for (std::size_t j = 0; j <= b.size(); ++j)
      cells[i][j] = i == 0 || j == 0 ? i + j
                                     : std::min({cells[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1),
                                                 cells[i - 1][j] + 1, cells[i][j - 1] + 1});
  return cells[a.size()][b.size()];
}

TEST(ConfigTables, suggestion_has_minimum_edit_distance) {
  std::mt19937 random(1);
  const auto random_below = [&random](std::size_t end) { return random() % end; };
  const auto keys = config_keys(ConfigTable::broker);
  for (int round = 0; round < 40; ++round) {
    std::string name(keys[random_below(keys.size())].name);
    for (std::size_t changes = random_below(10); changes > 0 && name.size() > 1; --changes) {
      const auto position = static_cast<std::ptrdiff_t>(random_below(name.size()));
      if (random_below(2) == 0) name.erase(name.begin() + position);
      if (random_below(2) == 0) name.insert(name.begin() + position, static_cast<char>('a' + random_below(26)));
    }
    std::size_t nearest = std::min<std::size_t>(name.size() / 3, 8) + 1;  // more distant keys are not suggested
    for (const auto table : {ConfigTable::moldau, ConfigTable::broker})
      for (const auto& key : config_keys(table))
        if (!key.internal) nearest = std::min(nearest, reference_edit_distance(name, key.name));
    const auto suggestion = nearest_node_key(name);
    EXPECT_EQ(
        suggestion.empty() ? std::min<std::size_t>(name.size() / 3, 8) + 1 : reference_edit_distance(name, suggestion),
        nearest)
        << name << ", " << suggestion;
  }
}

TEST(ConfigTables, recognizes_removed_keys) {
  EXPECT_NE(find_removed_key("zookeeper.connect"), nullptr);
  EXPECT_EQ(find_removed_key("node.id"), nullptr);
  EXPECT_TRUE(find_removed_key("super.users")->is_authorizer_key);
}

}  // namespace
}  // namespace moldau::metadata
