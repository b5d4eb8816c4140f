#include "replicas/topic_settings.h"

#include <algorithm>

#include "metadata/config/tiering_rules.h"
#include "metadata/config/topic_defaults.h"

namespace moldau::replicas {

static std::optional<bool> own_durable_acks(const metadata::MetadataImage& image, const std::string& topic) {
  return image.config_of(metadata::ResourceType::topic, topic).find<"moldau.durable.acks">();
}

bool update_durable_topics(ReplicaShard& shard, const metadata::MetadataImage& image,
                           const metadata::MetadataChanges& changes, bool is_first_image) {
  const bool had_none = shard.durable_topics.empty();
  const auto update = [&](const metadata::ConfigResource& resource) {
    if (resource.type != metadata::ResourceType::topic || protocol::is_internal_topic(resource.name)) return;
    if (own_durable_acks(image, resource.name).value_or(false))
      shard.durable_topics.insert(resource.name);
    else
      shard.durable_topics.erase(resource.name);
  };
  if (is_first_image)
    for (const auto& [resource, config] : image.configs) update(resource);
  for (const metadata::ConfigResource& resource : changes.configs) update(resource);
  return had_none != shard.durable_topics.empty();
}

metadata::TopicConfig topic_config(const ReplicaShard& shard, const metadata::MetadataImage& image,
                                   const std::string& topic) {
  metadata::TopicConfig config =
      metadata::topic_config(shard.topic_defaults, image.config_of(metadata::ResourceType::topic, topic));
  if (!shard.durable_topics.empty() && std::ranges::count(coordinator_topics, topic) > 0)
    config.durable_acks = own_durable_acks(image, topic).value_or(true);
  if (!metadata::is_tierable_topic(topic)) config.remote_storage_enable = false;
  // A restore starts without transactional ids, and finds the remote segments in the store.
  if (topic == protocol::transaction_state_topic || topic == protocol::remote_log_metadata_topic)
    config.backup_enable = false;
  // Only the share coordinator knows which records are obsolete, so the broker's log.retention.bytes must not apply.
  if (topic == protocol::share_group_state_topic) {
    config.retention_bytes = config.retention_ms = -1;
    config.cleanup_compact = false;
    config.cleanup_delete = true;
  }
  if (topic ==
      protocol::remote_log_metadata_topic) {  // its leaders delete what is obsolete, and its records have no keys
    config.retention_bytes = -1;
    config.cleanup_compact = false;
    config.cleanup_delete = true;
  }
  if (topic == protocol::schedule_state_topic) {  // even the oldest schedule state may still be needed
    config.cleanup_compact = true;
    config.cleanup_delete = false;
  }
  return config;
}

storage::LogConfig log_config(const metadata::TopicConfig& config) {
  storage::LogConfig log;
  log.is_compacted = config.cleanup_compact;
  log.has_delete_policy = config.cleanup_delete;
  log.segment_bytes = static_cast<uint32_t>(config.effective_segment_bytes());
  log.segment_ms = config.segment_ms;
  log.segment_jitter_ms = config.segment_jitter_ms;
  log.segment_index_bytes = static_cast<uint32_t>(config.segment_index_bytes);
  log.index_interval_bytes = static_cast<uint32_t>(config.index_interval_bytes);
  log.retention_bytes = config.retention_bytes;
  log.retention_ms = config.retention_ms;
  log.max_message_bytes = config.max_message_bytes;
  log.max_decompressed_message_bytes = config.max_decompressed_message_bytes;
  log.flush_messages = config.flush_messages;
  log.flush_ms = config.flush_ms;
  log.file_delete_delay_ms = config.file_delete_delay_ms;
  log.timestamp_type = config.message_timestamp_type;
  log.timestamp_before_max_ms = config.message_timestamp_before_max_ms;
  log.timestamp_after_max_ms = config.message_timestamp_after_max_ms;
  log.codec = config.compression_type;
  log.gzip_level = config.compression_gzip_level;
  log.lz4_level = config.compression_lz4_level;
  log.zstd_level = config.compression_zstd_level;
  log.min_compaction_lag_ms = config.min_compaction_lag_ms;
  log.max_compaction_lag_ms = config.max_compaction_lag_ms;
  log.min_cleanable_dirty_ratio = config.min_cleanable_dirty_ratio;
  log.delete_retention_ms = config.delete_retention_ms;
  log.has_retention_limit = config.is_schedule();
  if (log.has_retention_limit) {
    log.is_compacted = false;  // Apache Kafka's controller would accept a compacted schedule topic
    if (log.retention_ms < 0) log.retention_ms = config.schedule.retention_ms;
  }
  constexpr int64_t same_as_total = -2;
  log.is_tiered = config.remote_storage_enable;
  // A topic can inherit `compact` from a later broker default. Ending its tiering instead would discard its history.
  if (log.is_tiered) log.is_compacted = false;
  log.local_retention_bytes =
      config.local_retention_bytes == same_as_total ? log.retention_bytes : config.local_retention_bytes;
  log.local_retention_ms = config.local_retention_ms == same_as_total ? log.retention_ms : config.local_retention_ms;
  return log;
}

}  // namespace moldau::replicas
