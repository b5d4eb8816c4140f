#include "metadata/config/topic_defaults.h"

#include <algorithm>
#include <functional>

#include "base/assert.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/mirror_settings.h"

namespace moldau::metadata {
namespace {

int64_t milliseconds_in(TimeUnit unit) {
  switch (unit) {
    case TimeUnit::same:
      return 1;
    case TimeUnit::minutes:
      return 60 * 1000;
    case TimeUnit::hours:
      return 60 * 60 * 1000;
  }
  MOLDAU_UNREACHABLE("invalid time unit");
}

// Returns the value of a topic key, or null to leave its field unchanged.
using Values = std::function<ConfigValue(std::string_view name)>;

template <KeyName key>
std::optional<ValueOf<key>> find_value(const Values& values) {
  const ConfigValue value = values(key.view());
  return std::holds_alternative<std::monostate>(value) ? std::nullopt : std::optional(as_type<key>(value));
}

template <KeyName key, class Field>
void assign(Field& field, const Values& values) {
  if (auto value = find_value<key>(values)) field = static_cast<Field>(*std::move(value));
}

TopicConfig with_values(TopicConfig c, const Values& values) {
  if (const auto policies = find_value<"cleanup.policy">(values)) {
    c.cleanup_compact = std::ranges::count(*policies, "compact") > 0;
    c.cleanup_delete = std::ranges::count(*policies, "delete") > 0;
  }
  if (const auto codec = find_value<"compression.type">(values)) c.compression_type = protocol::parse_codec(*codec);
  if (const auto bytes = find_value<"internal.segment.bytes">(values))
    c.internal_segment_bytes = static_cast<int32_t>(*bytes);
  if (const auto type = find_value<"message.timestamp.type">(values))
    c.message_timestamp_type = *type == "LogAppendTime" ? TimestampType::log_append_time : TimestampType::create_time;
  assign<"compression.gzip.level">(c.compression_gzip_level, values);
  assign<"compression.lz4.level">(c.compression_lz4_level, values);
  assign<"compression.zstd.level">(c.compression_zstd_level, values);
  assign<"delete.retention.ms">(c.delete_retention_ms, values);
  assign<"file.delete.delay.ms">(c.file_delete_delay_ms, values);
  assign<"flush.messages">(c.flush_messages, values);
  assign<"flush.ms">(c.flush_ms, values);
  assign<"follower.replication.throttled.replicas">(c.follower_replication_throttled_replicas, values);
  assign<"index.interval.bytes">(c.index_interval_bytes, values);
  assign<"leader.replication.throttled.replicas">(c.leader_replication_throttled_replicas, values);
  assign<"local.retention.bytes">(c.local_retention_bytes, values);
  assign<"local.retention.ms">(c.local_retention_ms, values);
  assign<"max.compaction.lag.ms">(c.max_compaction_lag_ms, values);
  assign<"max.decompressed.message.bytes">(c.max_decompressed_message_bytes, values);
  assign<"max.message.bytes">(c.max_message_bytes, values);
  assign<"message.timestamp.after.max.ms">(c.message_timestamp_after_max_ms, values);
  assign<"message.timestamp.before.max.ms">(c.message_timestamp_before_max_ms, values);
  assign<"min.cleanable.dirty.ratio">(c.min_cleanable_dirty_ratio, values);
  assign<"min.compaction.lag.ms">(c.min_compaction_lag_ms, values);
  assign<"min.insync.replicas">(c.min_insync_replicas, values);
  assign<"moldau.backup.enable">(c.backup_enable, values);
  assign<"moldau.durable.acks">(c.durable_acks, values);
  assign<"moldau.restore.point">(c.restore_point, values);
  assign<"moldau.schedule.delay.ms">(c.schedule.delay_ms, values);
  assign<"moldau.schedule.group">(c.schedule.group, values);
  assign<"moldau.schedule.max.ahead.records">(c.schedule.max_ahead_records, values);
  assign<"moldau.schedule.priorities">(c.schedule.priorities, values);
  assign<"moldau.schedule.retention.ms">(c.schedule.retention_ms, values);
  assign<"moldau.schedule.target">(c.schedule.target, values);
  assign<"preallocate">(c.preallocate, values);
  assign<"remote.copy.lag.bytes">(c.remote_copy_lag_bytes, values);
  assign<"remote.copy.lag.ms">(c.remote_copy_lag_ms, values);
  assign<"remote.log.copy.disable">(c.remote_log_copy_disable, values);
  assign<"remote.log.delete.on.disable">(c.remote_log_delete_on_disable, values);
  assign<"remote.storage.enable">(c.remote_storage_enable, values);
  assign<"retention.bytes">(c.retention_bytes, values);
  assign<"retention.ms">(c.retention_ms, values);
  assign<"segment.bytes">(c.segment_bytes, values);
  assign<"segment.index.bytes">(c.segment_index_bytes, values);
  assign<"segment.jitter.ms">(c.segment_jitter_ms, values);
  assign<"segment.ms">(c.segment_ms, values);
  assign<"unclean.leader.election.enable">(c.unclean_leader_election_enable, values);
  return c;
}

}  // namespace

ConfigValue topic_default_value(const ConfigKey& key, const ConfigMap& broker) {
  for (const auto& synonym : key.broker_keys) {
    if (!find_raw_value(broker, synonym.name)) continue;
    auto value = node_value(broker, synonym.name);
    if (auto* number = std::get_if<int64_t>(&value)) {
      if (__builtin_mul_overflow(*number, milliseconds_in(synonym.unit), number)) *number = INT64_MAX;
      if (key.name == "retention.ms" && *number < 0) *number = -1;
    }
    return value;
  }
  return default_config_value(key);
}

int64_t topic_default_integer(std::string_view name, const ConfigMap& broker) {
  const auto* key = find_config_key(ConfigTable::topic, name);
  MOLDAU_ASSERT(key);
  return std::get<int64_t>(topic_default_value(*key, broker));
}

TopicConfig topic_defaults(const ConfigMap& broker) {
  return with_values({}, [&broker](std::string_view name) {
    return topic_default_value(*find_config_key(ConfigTable::topic, name), broker);
  });
}

TopicConfig topic_config(const TopicConfig& defaults, const Config& overrides) {
  if (overrides.unparsed().empty()) return defaults;
  TopicConfig config = with_values(defaults, [&overrides](std::string_view name) {
    const ConfigValue* value = overrides.find(name);
    return value == nullptr ? ConfigValue() : *value;
  });
  config.mirror = mirror_config(overrides);
  return config;
}

}  // namespace moldau::metadata
