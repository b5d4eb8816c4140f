// Finds topics that deviate from the durability baseline, which preserves acknowledged records when a broker is lost:
// replication factor 3, acks=all with min.insync.replicas=2, and no unclean leader election.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/admin/configs.h"

namespace moldau::doctor {

inline constexpr size_t durable_replication_factor = 3;
inline constexpr int64_t durable_min_insync_replicas = 2;

struct Deviation {
  std::string topic;    // a topic name, or a label such as "(new topics)" for topics that do not exist yet
  std::string setting;  // a config name, or the pseudo-config replication.factor
  std::string value;
  std::string recommended;
  std::string remedy;  // a command or an instruction
};

// The names of the topic configs that topic_deviations() needs.
[[nodiscard]] std::vector<std::string> durability_config_names();

// Checks existing topics against the baseline. `configs` is keyed by topic name; a topic without an entry was just
// deleted, and is skipped.
[[nodiscard]] std::vector<Deviation> topic_deviations(const std::vector<client::TopicMetadata>& topics,
                                                      const std::map<std::string, client::ConfigEntries>& configs);

// Checks the defaults that the controller applies to topics created without overrides.
[[nodiscard]] std::vector<Deviation> new_topic_deviations(const client::CreatedTopic& defaults);

// The configs that broker_deviations() needs.
[[nodiscard]] std::vector<std::string> broker_config_names();
// Checks the broker's configs for internal topics that do not exist yet, and its default for unclean elections.
[[nodiscard]] std::vector<Deviation> broker_deviations(int32_t broker_id, const client::ConfigEntries& settings,
                                                       const std::vector<client::TopicMetadata>& topics);

}  // namespace moldau::doctor
