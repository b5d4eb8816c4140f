// The metadata snapshot of a restore point: which part of the cluster's metadata it holds. Pure. See
// docs/internals/backup.md.
#pragma once

#include <string>

#include "metadata/config/load_node_config.h"
#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::tiers {

// A snapshot holds the behavior_settings() of the broker that wrote it, as the configs of a broker with this name.
inline constexpr std::string_view static_config_resource = "static-config";
// Not config keys: among those settings, the security protocols of the broker's listeners, and of the controllers'.
inline constexpr std::string_view listener_protocols_setting = "listeners";
inline constexpr std::string_view controller_protocol_setting = "The security protocol of the controllers";

// The static configs that decide what clients see and may do. Leaves out secrets, and what only describes or tunes the
// node.
[[nodiscard]] metadata::ConfigMap behavior_settings(const metadata::NodeConfig& node,
                                                    const metadata::ConfigMap& static_config);

// Whether a snapshot holds only the name of this config, and not its value.
[[nodiscard]] bool is_secret_config(metadata::ResourceType type, std::string_view name);

// `moldau restore --read-only` sets this config of __remote_log_metadata, where it has no other meaning. Unlike a
// broker's own setting, it cannot be forgotten, and it applies to brokers that join later.
inline constexpr std::string_view read_only_restore_config = "remote.log.copy.disable";
[[nodiscard]] bool is_restored_read_only(const metadata::MetadataImage& image);

// A quick test that most images pass, because the metadata log of an idle cluster only gets no-op records.
[[nodiscard]] bool shares_snapshot_contents(const metadata::MetadataImage& a, const metadata::MetadataImage& b);

// The same for images that differ only in what a restore does not need, such as leaders. Holds no secrets.
[[nodiscard]] Bytes encode_metadata_snapshot(const metadata::MetadataImage& image, const metadata::ConfigMap& settings);
[[nodiscard]] result<metadata::MetadataRecords, std::string> decode_metadata_snapshot(ByteView object);

}  // namespace moldau::tiers
