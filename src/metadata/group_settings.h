// Resolves a group's effective config: its group-level override (`kafka-configs --entity-type groups`), or else the
// broker's effective config.
#pragma once

#include <string>

#include "metadata/config/bounded_setting.h"
#include "metadata/config/config.h"
#include "metadata/image.h"

namespace moldau::metadata {

// `name` is the group config key; the broker key has a `group.` prefix. The value is clamped to the broker's limits.
[[nodiscard]] int32_t group_setting(const MetadataImage& image, const std::string& group_id, const std::string& name,
                                    const BoundedSetting& broker);
}  // namespace moldau::metadata
