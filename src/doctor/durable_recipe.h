// The recipe that keeps acknowledged records through the loss of a broker: three replicas, acks=all with two in sync,
// and no unclean election. Finds the topics that deviate from it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/configs.h"

namespace moldau::doctor {

inline constexpr size_t durable_replication_factor = 3;
inline constexpr int64_t durable_min_insync_replicas = 2;

struct Deviation {
  std::string topic;    // or a description of topics that do not exist yet
  std::string setting;  // replication.factor is not really one
  std::string value;
  std::string wanted;
  std::string remedy;  // a command, or what to do
};

// The topic settings that `deviations` reads.
[[nodiscard]] std::vector<std::string> settings_of_recipe();

// `configs` are by topic; a topic without them is skipped, because it has just been deleted.
[[nodiscard]] std::vector<Deviation> deviations(const std::vector<client::TopicMetadata>& topics,
                                                const std::map<std::string, client::ConfigEntries>& configs);

// `defaults` are those of the controller, for topics created without settings of their own.
[[nodiscard]] std::vector<Deviation> deviations_of_new_topics(const client::CreatedTopic& defaults);

// The settings of a broker from which it creates internal topics.
[[nodiscard]] std::vector<std::string> settings_of_internal_topics();
// Looks at the settings of those internal topics that do not exist yet.
[[nodiscard]] std::vector<Deviation> deviations_of_broker(int32_t broker_id, const client::ConfigEntries& settings,
                                                          const std::vector<client::TopicMetadata>& topics);

}  // namespace moldau::doctor
