#include "tiers/catalog/metadata_snapshot.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/crc32c.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/topic_defaults.h"
#include "metadata/snapshot_records.h"
#include "protocol/topic_name.h"
#include "quorum/raft/snapshot_file.h"

namespace moldau::tiers {

using metadata::ResourceType;

namespace {

// For counters of which a restore needs only an upper bound, so that they rarely change a snapshot.
template <class Number>
Number next_multiple(Number value, Number step) {
  return value > std::numeric_limits<Number>::max() - step ? value : (value / step + 1) * step;
}

// Null for a record that a restore does not need. Record types are left out unless they are known to hold no secret.
std::optional<metadata::MetadataRecord> restorable_part(metadata::MetadataRecord record) {
  metadata::MetadataRecord::Message& message = record.message;
  if (const auto* broker = std::get_if<protocol::RegisterBrokerRecord>(&message))
    return metadata::MetadataRecord(
        protocol::RegisterBrokerRecord{.broker_id = broker->broker_id, .end_points = broker->end_points}, 0);
  if (const auto* partition = std::get_if<protocol::PartitionRecord>(&message))
    return metadata::MetadataRecord(
        protocol::PartitionRecord{.partition_id = partition->partition_id,
                                  .topic_id = partition->topic_id,
                                  .leader_epoch = next_multiple(partition->leader_epoch, 1000)},
        0);
  if (const auto* user = std::get_if<protocol::UserScramCredentialRecord>(&message))
    return metadata::MetadataRecord(
        protocol::UserScramCredentialRecord{.name = user->name, .mechanism = user->mechanism}, 0);
  if (auto* ids = std::get_if<protocol::ProducerIdsRecord>(&message)) {
    ids->next_producer_id = next_multiple<int64_t>(ids->next_producer_id, 1'000'000);
    return record;
  }
  if (auto* config = std::get_if<protocol::ConfigRecord>(&message)) {
    if (config->name.contains(".replication.throttled.")) return std::nullopt;
    if (is_secret_config(static_cast<ResourceType>(config->resource_type), config->name)) config->value = "";
    return record;
  }
  const bool is_kept = std::holds_alternative<protocol::FeatureLevelRecord>(message) ||
                       std::holds_alternative<protocol::TopicRecord>(message) ||
                       std::holds_alternative<protocol::ClientQuotaRecord>(message) ||
                       std::holds_alternative<protocol::AccessControlEntryRecord>(message);
  return is_kept ? std::optional(std::move(record)) : std::nullopt;
}

}  // namespace

std::string StoredSnapshot::key() const {
  return fmt::format("{}{}-{:020}-{:08x}.checkpoint", snapshots_prefix, generation, offset, crc32c);
}

std::vector<StoredSnapshot> find_snapshots(const std::vector<objects::ObjectInfo>& listed) {
  std::vector<StoredSnapshot> found;
  for (const objects::ObjectInfo& object : listed) {
    if (!object.key.starts_with(snapshots_prefix)) continue;
    StoredSnapshot snapshot{.modified_ms = object.modified_ms, .size_bytes = object.size_bytes};
    const char* const end = object.key.data() + object.key.size();
    const char* next = std::from_chars(object.key.data() + snapshots_prefix.size(), end, snapshot.generation).ptr;
    if (next != end) next = std::from_chars(next + 1, end, snapshot.offset).ptr;
    if (next != end) std::from_chars(next + 1, end, snapshot.crc32c, 16);
    if (snapshot.generation > 0 && snapshot.key() == object.key) found.push_back(snapshot);
  }
  std::ranges::sort(found, std::greater());
  return found;
}

metadata::ConfigMap retention_defaults(const metadata::ConfigMap& broker) {
  const metadata::TopicConfig defaults = metadata::topic_defaults(broker);
  const char* const policy = !defaults.cleanup_compact ? (defaults.cleanup_delete ? "delete" : "")
                             : defaults.cleanup_delete ? "compact,delete"
                                                       : "compact";
  return {{"cleanup.policy", policy},
          {"retention.bytes", std::to_string(defaults.retention_bytes)},
          {"retention.ms", std::to_string(defaults.retention_ms)}};
}

// Like Kafka, treats unknown broker configs as secret: they may belong to a plugin.
bool is_secret_config(ResourceType type, std::string_view name) {
  if (type != ResourceType::broker) return false;
  const metadata::ConfigKey* key = metadata::find_node_key(name);
  if (key == nullptr) key = metadata::find_config_key(metadata::ConfigTable::broker_dynamic, name);
  return key == nullptr || metadata::is_sensitive(*key);
}

bool is_restored_read_only(const metadata::MetadataImage& image) {
  const std::string* value = metadata::find_raw_value(
      image.find_configs(ResourceType::topic, protocol::remote_log_metadata_topic), read_only_restore_config);
  return value != nullptr && *value == "true";
}

Bytes encode_metadata_snapshot(const metadata::MetadataImage& image, const metadata::ConfigMap& broker) {
  raft::Snapshot snapshot;
  for (metadata::MetadataRecord& record : metadata::snapshot_records(image))
    if (const auto part = restorable_part(std::move(record)))
      snapshot.records.push_back(metadata::encode_record(*part));
  for (const auto& [name, value] : retention_defaults(broker))
    snapshot.records.push_back(
        metadata::encode_record({protocol::ConfigRecord{.resource_type = static_cast<int8_t>(ResourceType::broker),
                                                        .resource_name = std::string(topic_defaults_resource),
                                                        .name = name,
                                                        .value = value},
                                 0}));
  return raft::write_snapshot(snapshot, {}, 0);
}

result<metadata::MetadataRecords, std::string> decode_metadata_snapshot(const StoredSnapshot& stored, ByteView object) {
  if (crc32c(object) != stored.crc32c) return fail(std::string("checksum mismatch"));
  MOLDAU_TRY(const raft::Snapshot snapshot, raft::read_snapshot(object));
  metadata::MetadataRecords records;
  for (const Bytes& value : snapshot.records) {
    MOLDAU_TRY(metadata::MetadataRecord record, metadata::decode_record(value));
    records.push_back(std::move(record));
  }
  return records;
}

}  // namespace moldau::tiers
