#include "quorum/metadata_limits.h"

#include <fmt/format.h>

#include <algorithm>

#include "metadata/section_sizes.h"
#include "protocol/topic_name.h"

namespace moldau::quorum {

static bool creates_internal_topic(const metadata::MetadataRecord& record) {
  const auto* topic = std::get_if<protocol::TopicRecord>(&record.message);
  return topic != nullptr && protocol::is_internal_topic(topic->name);
}

// Whether the records would assign more than `max_replicas` replicas to this node. Request size limits do not prevent
// that: a 40-byte request can create 10,000 partitions.
static bool exceeds_local_replica_limit(const metadata::MetadataRecords& records, const metadata::MetadataImage& image,
                                        int32_t node_id, size_t max_replicas) {
  size_t replicas = 0;
  for (const metadata::MetadataRecord& record : records)
    if (const auto* partition = std::get_if<protocol::PartitionRecord>(&record.message))
      replicas += static_cast<size_t>(std::ranges::count(partition->replicas, node_id));
  if (replicas == 0) return false;
  if (const auto existing = image.totals.replicas.find(node_id); existing != image.totals.replicas.end())
    replicas += static_cast<size_t>(existing->second);
  return replicas > max_replicas;
}

std::optional<std::string> exceeded_limit(const metadata::MetadataRecords& records,
                                          const metadata::MetadataImage& image, int32_t node_id,
                                          const runtime::MemoryPlan& plan) {
  if (records.size() < 1000 && std::ranges::any_of(records, creates_internal_topic)) return std::nullopt;
  if (exceeds_local_replica_limit(records, image, node_id, plan.max_replicas))
    return "A broker would have more partitions than its memory limit allows. Delete topics, add brokers, or give it "
           "more memory (moldau.memory.limit.bytes).";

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
