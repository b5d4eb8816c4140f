// The configs of a mirror topic that only its mirror may change. No I/O.
#pragma once

#include "metadata/config/alter_configs.h"

namespace moldau::metadata {

// Another value, even for a moment, can delete records that the source keeps. So a mirror topic overrides them, and
// this cluster's defaults do not apply.
inline constexpr std::string_view record_deleting_configs[] = {"cleanup.policy",        "delete.retention.ms",
                                                               "min.compaction.lag.ms", "remote.log.delete.on.disable",
                                                               "retention.bytes",       "retention.ms"};

// Like incremental_alter_configs(), which refuses those keys while the topic is mirrored.
[[nodiscard]] AlterConfigsResult<protocol::IncrementalAlterConfigsResponse> alter_configs_as_mirror(
    const protocol::IncrementalAlterConfigsRequest& request, const ConfigContext& context, const MetadataImage& image);

}  // namespace moldau::metadata
