#include "tooling/internal_records.h"

#include <fmt/format.h>

#include <string>

#include "groups/group_records.h"
#include "metadata/config/mirror_settings.h"
#include "protocol/json/message_types.h"
#include "protocol/reader.h"

namespace moldau::tooling {

using protocol::MessageKind;
using protocol::MessageType;

namespace {

boost::json::object decode_error_json(std::string_view reason) { return {{"undecoded", reason}}; }

const MessageType* find_type(std::string_view group, MessageKind kind, int16_t key) {
  for (const auto& entry : protocol::record_types()) {
    if (entry.group == group && entry.kind == kind && entry.key == key) return entry.type;
  }
  return nullptr;
}

// Returns the message as JSON, or an object that says why it cannot be decoded.
boost::json::value json_of(const MessageType& type, protocol::Reader& reader, int16_t version) {
  if (!type.valid_versions.contains(version))
    return decode_error_json(fmt::format("{} has no version {}", type.name, version));
  auto json = type.decode_to_json(reader, version);
  if (!json) return decode_error_json(fmt::format("{}: {}", type.name, json.error().to_string()));
  return std::move(*json);
}

// Dumps end up in bug reports, and this is the login to another cluster.
void hide_mirror_secret(boost::json::object& config) {
  if (!config.contains("name") || !config["value"].is_string()) return;
  const std::string_view name = config["name"].as_string();
  if (!name.starts_with(metadata::mirror_prefix)) return;
  if (metadata::is_secret_setting(name.substr(name.find('.', metadata::mirror_prefix.size()) + 1)))
    config["value"] = "(hidden)";
}

boost::json::object metadata_record(std::string_view group, const std::optional<ByteView>& value) {
  if (!value) return decode_error_json("no value");
  protocol::Reader reader(*value);
  const uint32_t frame_version = reader.unsigned_varint();
  const auto key = static_cast<int16_t>(reader.unsigned_varint());
  const auto version = static_cast<int16_t>(reader.unsigned_varint());
  if (reader.failed()) return decode_error_json("incomplete");
  if (frame_version > 1) return decode_error_json(fmt::format("unknown frame version {}", frame_version));
  const MessageType* type = find_type(group, MessageKind::metadata, key);
  if (type == nullptr) return decode_error_json(fmt::format("unknown metadata record type {}", key));
  boost::json::value data = json_of(*type, reader, version);
  if (type->name == "ConfigRecord") hide_mirror_secret(data.as_object());
  return {{"type", type->name}, {"version", version}, {"data", std::move(data)}};
}

boost::json::object coordinator_record(std::string_view group, const std::optional<ByteView>& key,
                                       const std::optional<ByteView>& value) {
  if (!key) return decode_error_json("no key");
  protocol::Reader key_reader(*key);
  int16_t type_number = key_reader.int16();
  const bool is_partition_count = group == "group-coordinator" && type_number == groups::partition_count_record_type;
  if (is_partition_count) type_number = 1;  // laid out like an offset commit
  const MessageType* key_type = find_type(group, MessageKind::coordinator_key, type_number);
  if (key_reader.failed() || key_type == nullptr)
    return decode_error_json(fmt::format("unknown record type {}", type_number));
  std::string_view name = key_type->name;
  name.remove_suffix(name.ends_with("Key") ? 3 : 0);
  if (is_partition_count) name = "SubscribedPartitionCount";
  boost::json::object json{{"type", name}, {"key", json_of(*key_type, key_reader, 0)}, {"value", nullptr}};
  if (!value) return json;
  const MessageType* value_type = find_type(group, MessageKind::coordinator_value, type_number);
  protocol::Reader value_reader(*value);
  const int16_t version = value_reader.int16();
  if (value_type == nullptr || value_reader.failed()) {
    json["value"] = decode_error_json("unknown value type");
  } else {
    json["value_version"] = version;
    json["value"] = json_of(*value_type, value_reader, version);
  }
  return json;
}

}  // namespace

RecordDecoder decoder_for(std::string_view topic) {
  if (topic == "__cluster_metadata") return RecordDecoder::metadata;
  if (topic == "__consumer_offsets") return RecordDecoder::groups;
  if (topic == "__transaction_state") return RecordDecoder::transactions;
  if (topic == "__share_group_state") return RecordDecoder::shares;
  if (topic == "__remote_log_metadata") return RecordDecoder::remote;
  return RecordDecoder::none;
}

boost::json::object decode_record_to_json(RecordDecoder decoder, const std::optional<ByteView>& key,
                                          const std::optional<ByteView>& value) {
  switch (decoder) {
    case RecordDecoder::none:
      return {};
    case RecordDecoder::metadata:
      return metadata_record("metadata", value);
    case RecordDecoder::remote:
      return metadata_record("storage", value);
    case RecordDecoder::groups:
      return coordinator_record("group-coordinator", key, value);
    case RecordDecoder::transactions:
      return coordinator_record("transaction-coordinator", key, value);
    case RecordDecoder::shares:
      return coordinator_record("share-coordinator", key, value);
  }
  return {};
}

boost::json::object decode_control_record_to_json(const std::optional<ByteView>& key,
                                                  const std::optional<ByteView>& value) {
  if (!key) return decode_error_json("no key");
  protocol::Reader key_reader(*key);
  key_reader.int16();
  const int16_t type = key_reader.int16();
  if (key_reader.failed()) return decode_error_json("incomplete");
  struct ControlType {
    std::string_view name;
    std::string_view message;  // schema name of the value
  };
  static constexpr ControlType types[] = {{"abort", "EndTxnMarker"},
                                          {"commit", "EndTxnMarker"},
                                          {"leader_change", "LeaderChangeMessage"},
                                          {"snapshot_header", "SnapshotHeaderRecord"},
                                          {"snapshot_footer", "SnapshotFooterRecord"},
                                          {"kraft_version", "KRaftVersionRecord"},
                                          {"voters", "VotersRecord"}};
  if (type < 0 || static_cast<size_t>(type) >= std::size(types))
    return decode_error_json(fmt::format("unknown control record type {}", type));
  const ControlType& control = types[static_cast<size_t>(type)];
  boost::json::object json{{"type", control.name}};
  const MessageType* message = protocol::find_message_type(control.message, protocol::record_types());
  if (!value || value->size() < 2 || message == nullptr) return json;
  // The first two bytes are the version. In KRaft control records they are also the message's first field, so they must
  // not be skipped.
  protocol::Reader value_reader(*value);
  const bool has_version_prefix = control.message == "EndTxnMarker";
  const auto version = load_be<int16_t>(value->data());
  if (has_version_prefix) value_reader.int16();
  json["value"] = json_of(*message, value_reader, version);
  return json;
}

}  // namespace moldau::tooling
