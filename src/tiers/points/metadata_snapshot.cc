#include "tiers/points/metadata_snapshot.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "metadata/config/config_tables.h"
#include "metadata/snapshot_records.h"
#include "protocol/topic_name.h"
#include "tiers/points/encoding.h"

namespace moldau::tiers {

using metadata::ResourceType;

namespace {

bool only_concerns_the_node(std::string_view name) {
  if (name.starts_with("moldau.remote.backup.")) return false;
  constexpr std::string_view prefixes[]{"advertised.",    "broker.",       "controller.",        "cordoned.",
                                        "initial.",       "inter.broker.", "listener.security.", "listeners",
                                        "log.dir",        "metadata.",     "moldau.http.",       "moldau.memory.",
                                        "moldau.remote.", "moldau.scrub.", "moldau.shards",      "node.id",
                                        "process.roles",  "remote.log.",   "replica.",           "socket."};
  constexpr std::string_view parts[]{"backoff",    "buffer",  "cache",     ".check.interval", "checkpoint",
                                     ".directory", ".file",   "keystore.", "truststore.",     "trusted.certificates",
                                     "threads",    "fetchers"};
  return std::ranges::any_of(prefixes, [name](std::string_view prefix) { return name.starts_with(prefix); }) ||
         std::ranges::any_of(parts, [name](std::string_view part) { return name.contains(part); });
}

// The replicas after the reassignment, if one is running.
std::vector<int32_t> target_replicas(const protocol::PartitionRecord& partition) {
  std::vector<int32_t> replicas = partition.replicas;
  for (const int32_t broker : partition.removing_replicas) std::erase(replicas, broker);
  return replicas;
}

// Null for a record that a restore does not need. Record types are left out unless they are known to hold no secret.
std::optional<metadata::MetadataRecord> restorable_part(metadata::MetadataRecord record) {
  metadata::MetadataRecord::Message& message = record.message;
  if (const auto* broker = std::get_if<protocol::RegisterBrokerRecord>(&message))
    return metadata::MetadataRecord(
        protocol::RegisterBrokerRecord{.broker_id = broker->broker_id, .end_points = broker->end_points}, 0);
  if (const auto* partition = std::get_if<protocol::PartitionRecord>(&message))
    return metadata::MetadataRecord(protocol::PartitionRecord{.partition_id = partition->partition_id,
                                                              .topic_id = partition->topic_id,
                                                              .replicas = target_replicas(*partition)},
                                    0);
  if (const auto* user = std::get_if<protocol::UserScramCredentialRecord>(&message))
    return metadata::MetadataRecord(
        protocol::UserScramCredentialRecord{.name = user->name, .mechanism = user->mechanism}, 0);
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

metadata::ConfigMap behavior_settings(const metadata::NodeConfig& node, const metadata::ConfigMap& static_config) {
  metadata::ConfigMap settings;
  for (const auto& [name, value] : static_config) {
    const metadata::ConfigKey* key = metadata::find_node_key(name);
    const metadata::RemovedKey* other = metadata::find_removed_key(name);
    const bool has_effect = key != nullptr ? key->support != metadata::Support::none && !metadata::is_sensitive(*key)
                                           : other != nullptr && other->is_authorizer_key;
    if (has_effect && !only_concerns_the_node(name)) settings[name] = value;
  }
  constexpr std::array<std::string_view, 4> protocol_names{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
  std::set<std::string_view> protocols;
  for (const metadata::ListenerEndpoint& listener : node.network.listeners)
    protocols.insert(protocol_names.at(static_cast<size_t>(listener.protocol)));
  settings[std::string(listener_protocols_setting)] = fmt::format("{}", fmt::join(protocols, ","));
  settings[std::string(controller_protocol_setting)] =
      protocol_names.at(static_cast<size_t>(node.network.controller_protocol));
  return settings;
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

bool shares_snapshot_contents(const metadata::MetadataImage& a, const metadata::MetadataImage& b) {
  return a.topics_by_id.shares_root_with(b.topics_by_id) && a.configs.shares_root_with(b.configs) &&
         a.acls.shares_root_with(b.acls) && a.client_quotas.shares_root_with(b.client_quotas) &&
         a.scram_credentials.shares_root_with(b.scram_credentials) && a.brokers.shares_root_with(b.brokers) &&
         a.features == b.features;
}

Bytes encode_metadata_snapshot(const metadata::MetadataImage& image, const metadata::ConfigMap& settings) {
  protocol::Writer writer;
  for (metadata::MetadataRecord& record : metadata::snapshot_records(image))
    if (const auto part = restorable_part(std::move(record))) writer.bytes(metadata::encode_record(*part), true);
  for (const auto& [name, value] : settings) {
    const protocol::ConfigRecord record{.resource_type = static_cast<int8_t>(ResourceType::broker),
                                        .resource_name = std::string(static_config_resource),
                                        .name = name,
                                        .value = value};
    writer.bytes(metadata::encode_record({record, 0}), true);
  }
  return wrap_object(writer.view());
}

result<metadata::MetadataRecords, std::string> decode_metadata_snapshot(ByteView object) {
  MOLDAU_TRY(const Bytes contents, unwrap_object(object));
  metadata::MetadataRecords records;
  for (protocol::Reader reader(contents); reader.remaining() > 0;) {
    const Bytes value = reader.bytes(true);
    if (reader.failed()) return fail(reader.error().to_string());
    MOLDAU_TRY(metadata::MetadataRecord record, metadata::decode_record(value));
    records.push_back(std::move(record));
  }
  return records;
}

}  // namespace moldau::tiers
