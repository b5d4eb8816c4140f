// IncrementalAlterConfigs and AlterConfigs: computes the ConfigRecords and the response from a request and an image.
// Pure functions; nothing changes until the records are replayed. The caller authorizes each resource.
//
// As in Kafka, broker configs are validated twice. The target broker validates them first, because only that broker
// knows its static config, and discards the resulting records. The active controller (ConfigContext::is_controller)
// then validates them again and writes the records.
#pragma once

#include <optional>
#include <string>

#include "metadata/api_error.h"
#include "metadata/config/describe_configs.h"
#include "metadata/metadata_record.h"
#include "protocol/messages/alter_configs_request.h"
#include "protocol/messages/alter_configs_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"

namespace moldau::metadata {

template <class Response>
struct AlterConfigsResult {
  MetadataRecords records;  // ConfigRecords; empty for validate_only requests
  Response response;
  std::optional<std::string> log_level;  // the new root logger level; not persisted
};

// Handles IncrementalAlterConfigs (KIP-339). Atomic per resource: a rejected resource is left unchanged, and the other
// resources are still altered.
[[nodiscard]] AlterConfigsResult<protocol::IncrementalAlterConfigsResponse> incremental_alter_configs(
    const protocol::IncrementalAlterConfigsRequest& request, const ConfigContext& context, const MetadataImage& image);

// Handles the legacy AlterConfigs (KIP-133). The configs in the request replace all existing configs of a resource.
[[nodiscard]] AlterConfigsResult<protocol::AlterConfigsResponse> alter_configs(
    const protocol::AlterConfigsRequest& request, const ConfigContext& context, const MetadataImage& image);

}  // namespace moldau::metadata
