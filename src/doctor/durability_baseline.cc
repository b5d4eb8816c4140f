#include "doctor/durability_baseline.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"

namespace moldau::doctor {

static constexpr const char* min_insync_replicas = "min.insync.replicas";
static constexpr const char* unclean_election = "unclean.leader.election.enable";

std::vector<std::string> durability_config_names() { return {min_insync_replicas, unclean_election}; }

static Deviation config_deviation(const std::string& topic, const std::string& setting, std::string value,
                                  std::string recommended) {
  std::string remedy = fmt::format("moldau topic alter {} --set {}={}", topic, setting, recommended);
  return {topic, setting, std::move(value), std::move(recommended), std::move(remedy)};
}

std::vector<Deviation> topic_deviations(const std::vector<client::TopicMetadata>& topics,
                                        const std::map<std::string, client::ConfigEntries>& configs) {
  std::vector<Deviation> found;
  for (const client::TopicMetadata& topic : topics) {
    const auto settings = configs.find(topic.name);
    if (settings == configs.end() || topic.partitions.empty()) continue;
    const size_t replication_factor = std::ranges::min(topic.partitions, {}, [](const auto& partition) {
                                        return partition.replicas.size();
                                      }).replicas.size();
    if (replication_factor < durable_replication_factor)
      found.push_back({.topic = topic.name,
                       .setting = "replication.factor",
                       .value = std::to_string(replication_factor),
                       .recommended = std::to_string(durable_replication_factor),
                       .remedy = fmt::format("moldau cluster reassign --topic {} --replication-factor {}", topic.name,
                                             durable_replication_factor)});
    if (const auto min_isr = client::config_as_number(settings->second, min_insync_replicas)) {
      // If min.insync.replicas equals the replication factor, a single broker failure blocks producers.
      const auto max_min_isr = static_cast<int64_t>(std::max(replication_factor, durable_replication_factor)) - 1;
      const int64_t recommended = std::clamp(*min_isr, durable_min_insync_replicas, max_min_isr);
      if (recommended != *min_isr)
        found.push_back(
            config_deviation(topic.name, min_insync_replicas, std::to_string(*min_isr), std::to_string(recommended)));
    }
    const auto unclean = settings->second.find(unclean_election);
    if (unclean != settings->second.end() && unclean->second.value == "true")
      found.push_back(config_deviation(topic.name, unclean_election, "true", "false"));
  }
  return found;
}

std::vector<Deviation> new_topic_deviations(const client::CreatedTopic& defaults) {
  std::vector<Deviation> found;
  const auto add_deviation = [&](std::string setting, std::string value, std::string recommended, std::string remedy) {
    found.push_back({"(new topics)", std::move(setting), std::move(value), std::move(recommended), std::move(remedy)});
  };
  if (defaults.replication_factor >= 0 && std::cmp_less(defaults.replication_factor, durable_replication_factor))
    add_deviation(
        "default.replication.factor", std::to_string(defaults.replication_factor),
        std::to_string(durable_replication_factor),
        fmt::format("Set default.replication.factor={} in server.properties on the controllers, and restart them",
                    durable_replication_factor));
  const auto add_default_deviation = [&](const std::string& setting, const std::string& value,
                                         const std::string& recommended) {
    add_deviation(setting, value, recommended, fmt::format("moldau cluster config --set {}={}", setting, recommended));
  };
  for (const client::ConfigEntry& entry : defaults.configs) {
    if (entry.name == min_insync_replicas && entry.value == "1")
      add_default_deviation(entry.name, "1", std::to_string(durable_min_insync_replicas));
    if (entry.name == unclean_election && lower_case(trimmed(entry.value.value_or(""))) == "true")
      add_default_deviation(entry.name, "true", "false");
  }
  return found;
}

struct InternalTopicSetting {
  const char* topic;
  const char* setting;
  int64_t min_value;
};
static constexpr std::array internal_topic_settings{
    InternalTopicSetting{"__consumer_offsets", "offsets.topic.replication.factor", durable_replication_factor},
    InternalTopicSetting{"__transaction_state", "transaction.state.log.replication.factor", durable_replication_factor},
    InternalTopicSetting{"__transaction_state", "transaction.state.log.min.isr", durable_min_insync_replicas},
    InternalTopicSetting{"__share_group_state", "share.coordinator.state.topic.replication.factor",
                         durable_replication_factor},
    InternalTopicSetting{"__share_group_state", "share.coordinator.state.topic.min.isr", durable_min_insync_replicas}};

std::vector<std::string> broker_config_names() {
  std::vector<std::string> names{unclean_election};
  for (const auto& entry : internal_topic_settings) names.emplace_back(entry.setting);
  return names;
}

std::vector<Deviation> broker_deviations(int32_t broker_id, const client::ConfigEntries& settings,
                                         const std::vector<client::TopicMetadata>& topics) {
  std::vector<Deviation> found;
  for (const auto& [topic, setting, min_value] : internal_topic_settings) {
    const auto value = client::config_as_number(settings, setting);
    if (!value || *value >= min_value || std::ranges::find(topics, topic, &client::TopicMetadata::name) != topics.end())
      continue;
    found.push_back({.topic = fmt::format("{} (not created yet)", topic),
                     .setting = setting,
                     .value = std::to_string(*value),
                     .recommended = std::to_string(min_value),
                     .remedy = fmt::format("Set {}={} in server.properties on broker {}, and restart it", setting,
                                           min_value, broker_id)});
  }
  // It applies to all topics while that node is the active controller.
  const auto unclean = settings.find(unclean_election);
  if (unclean != settings.end() && lower_case(trimmed(unclean->second.value.value_or(""))) == "true")
    found.push_back(
        {.topic = fmt::format("(default of broker {})", broker_id),
         .setting = unclean_election,
         .value = "true",
         .recommended = "false",
         .remedy = fmt::format("moldau cluster config --broker {} --set {}=false", broker_id, unclean_election)});
  return found;
}

}  // namespace moldau::doctor
