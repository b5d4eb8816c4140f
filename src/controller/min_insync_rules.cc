#include "controller/min_insync_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "metadata/config/config.h"

namespace moldau::controller {

using metadata::ResourceType;

namespace {

constexpr std::string_view min_insync_key = "min.insync.replicas";

template <metadata::KeyName key>
auto effective_value(const metadata::MetadataImage& image, std::string_view topic, metadata::ValueOf<key> fallback) {
  const auto own = image.config_of(ResourceType::topic, topic).template find<key>();
  return own ? *own : image.config_of(ResourceType::broker, "").template find<key>().value_or(fallback);
}

}  // namespace

int32_t effective_min_insync_replicas(const metadata::MetadataImage& image, std::string_view topic, int32_t fallback) {
  return static_cast<int32_t>(effective_value<"min.insync.replicas">(image, topic, fallback));
}

int16_t default_replication_factor(const metadata::MetadataImage& image, int32_t min_insync_fallback) {
  const int32_t min_isr = effective_min_insync_replicas(image, "", min_insync_fallback);
  const auto brokers = static_cast<int32_t>(std::min<size_t>(image.brokers.size(), INT16_MAX));
  return static_cast<int16_t>(min_isr < 2 ? 1 : std::clamp(min_isr + 1, 1, std::max(brokers, 1)));
}

bool effective_unclean_leader_election(const metadata::MetadataImage& image, std::string_view topic, bool fallback) {
  return effective_value<"unclean.leader.election.enable">(image, topic, fallback);
}

metadata::MetadataRecord cluster_min_insync_record(int32_t value) {
  protocol::ConfigRecord record;
  record.resource_type = static_cast<int8_t>(ResourceType::broker);
  record.name = min_insync_key;
  record.value = fmt::format("{}", value);
  return {std::move(record), 0};
}

void add_clear_elr_records(const metadata::MetadataImage& image, metadata::MetadataRecords& records) {
  if (image.feature_level(metadata::eligible_leader_replicas_feature) == 0) return;
  std::set<std::string> topics;
  bool clears_all_topics = false;
  for (const metadata::MetadataRecord& record : records) {
    const auto* config = std::get_if<protocol::ConfigRecord>(&record.message);
    if (config == nullptr || config->name != min_insync_key) continue;
    if (config->resource_type == static_cast<int8_t>(ResourceType::topic)) topics.insert(config->resource_name);
    if (config->resource_type == static_cast<int8_t>(ResourceType::broker)) clears_all_topics = true;
  }
  if (clears_all_topics) topics = {""};
  for (const std::string& topic : topics) {
    protocol::ClearElrRecord record;
    record.topic_name = topic;
    records.push_back({std::move(record), 0});
  }
}

}  // namespace moldau::controller
