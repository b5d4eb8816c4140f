#include "quorum/metadata_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/text.h"
#include "metadata/section_sizes.h"
#include "protocol/topic_name.h"

namespace moldau::quorum {

static bool creates_internal_topic(const metadata::MetadataRecord& record) {
  const auto* topic = std::get_if<protocol::TopicRecord>(&record.message);
  return topic != nullptr && protocol::is_internal_topic(topic->name);
}

// Null for any other record, and for one that only gives a mirror partition a new leader epoch.
static const protocol::PartitionRecord* new_partition_of(const metadata::MetadataRecord& record,
                                                         const metadata::MetadataImage& image) {
  const auto* partition = std::get_if<protocol::PartitionRecord>(&record.message);
  const metadata::Topic* topic = partition == nullptr ? nullptr : image.find_topic(partition->topic_id);
  return topic != nullptr && topic->find(partition->partition_id) != nullptr ? nullptr : partition;
}

// Whether the records would assign more than `max_replicas` replicas to this node. Request size limits do not prevent
// that: a 40-byte request can create 10,000 partitions.
static bool exceeds_local_replica_limit(const metadata::MetadataRecords& records, const metadata::MetadataImage& image,
                                        int32_t node_id, size_t max_replicas) {
  size_t replicas = 0;
  for (const metadata::MetadataRecord& record : records)
    if (const auto* partition = new_partition_of(record, image))
      replicas += static_cast<size_t>(std::ranges::count(partition->replicas, node_id));
  if (replicas == 0) return false;
  if (const auto existing = image.totals.replicas.find(node_id); existing != image.totals.replicas.end())
    replicas += static_cast<size_t>(existing->second);
  return replicas > max_replicas;
}

static size_t local_replicas_of(const metadata::Topic* topic, int32_t node_id) {
  if (topic == nullptr) return 0;
  return static_cast<size_t>(std::ranges::count_if(
      topic->partitions, [&](const metadata::Partition& partition) { return partition.has_replica(node_id); }));
}

// Tiered partitions never sleep. Only a request that adds some makes this visit the configs of all topics.
static bool exceeds_tiered_replica_limit(const metadata::MetadataRecords& records, const metadata::MetadataImage& image,
                                         int32_t node_id, size_t max_open_logs) {
  using metadata::ResourceType;
  const auto is_tiered = [&](const std::string& name) {
    return image.config_of(ResourceType::topic, name).get<"remote.storage.enable">();
  };
  std::set<std::string_view> enabled;
  for (const metadata::MetadataRecord& record : records)
    if (const auto* config = std::get_if<protocol::ConfigRecord>(&record.message);
        config != nullptr && config->resource_type == std::to_underlying(ResourceType::topic) &&
        config->name == "remote.storage.enable" && lower_case(config->value.value_or("")) == "true" &&
        !is_tiered(config->resource_name))
      enabled.insert(config->resource_name);
  size_t replicas = 0;
  for (const std::string_view name : enabled) replicas += local_replicas_of(image.find_topic(name), node_id);
  std::set<Uuid> created;
  for (const metadata::MetadataRecord& record : records) {
    if (const auto* topic = std::get_if<protocol::TopicRecord>(&record.message); topic && enabled.contains(topic->name))
      created.insert(topic->topic_id);
    const auto* partition = new_partition_of(record, image);
    if (partition == nullptr) continue;
    const metadata::Topic* topic = image.find_topic(partition->topic_id);
    if (topic != nullptr ? is_tiered(topic->name) : created.contains(partition->topic_id))
      replicas += static_cast<size_t>(std::ranges::count(partition->replicas, node_id));
  }
  const auto all = image.totals.replicas.find(node_id);
  const size_t at_most = replicas + (all == image.totals.replicas.end() ? 0 : static_cast<size_t>(all->second));
  if (replicas == 0 || at_most <= max_open_logs) return false;
  for (const auto& [resource, config] : image.configs)
    if (resource.type == ResourceType::topic && config->get<"remote.storage.enable">())
      replicas += local_replicas_of(image.find_topic(resource.name), node_id);
  return replicas > max_open_logs;
}

std::optional<std::string> exceeded_limit(const metadata::MetadataRecords& records,
                                          const metadata::MetadataImage& image, int32_t node_id,
                                          const runtime::MemoryPlan& plan) {
  if (records.size() < 1000 && std::ranges::any_of(records, creates_internal_topic)) return std::nullopt;
  if (exceeds_local_replica_limit(records, image, node_id, plan.max_replicas))
    return "A broker would have more partitions than its memory limit allows. Delete topics, add brokers, or give it "
           "more memory (moldau.memory.limit.bytes).";
  if (exceeds_tiered_replica_limit(records, image, node_id, plan.max_open_logs))
    return "A broker would have more tiered partitions than its memory limit allows. Delete tiered topics, add "
           "brokers, or give it more memory (moldau.memory.limit.bytes).";

  struct SectionLimit {
    metadata::Section section;
    const char* name;
    size_t bytes;
  };
  using enum metadata::Section;
  const size_t bytes = plan.metadata_section_bytes;
  // Delegation token limits are in controller/delegation_tokens.h.
  const SectionLimit limits[] = {
      {acls, "ACLs", bytes},
      {topic_configs, "topic configs", bytes},
      {group_configs, "group configs", bytes / 4},
      {cluster_configs, "broker and client metrics configs", bytes / 4},
      {quotas, "client quotas", bytes / 4},
      {credentials, "SCRAM credentials", bytes / 4},
  };
  metadata::SectionBytes added;
  for (const metadata::MetadataRecord& record : records) metadata::add_size_change(image, record, added);
  for (const SectionLimit& limit : limits)
    if (added[limit.section] > 0 &&
        std::cmp_greater(image.section_bytes[limit.section] + added[limit.section], limit.bytes))
      return fmt::format(
          "The {} would exceed {} KiB. Delete some, or give the nodes more memory (moldau.memory.limit.bytes).",
          limit.name, limit.bytes >> 10);
  return std::nullopt;
}

}  // namespace moldau::quorum
