// The settings of one group: its own (`kafka-configs --entity-type groups`), else the broker's effective
// configuration.
#pragma once

#include <string>

#include "metadata/config/limited_setting.h"
#include "metadata/image.h"

namespace moldau::metadata {

// `name` is that of the group's setting; the broker's begins with `group.`. Values outside the broker's limits count as
// the nearest limit.
[[nodiscard]] int32_t group_setting(const MetadataImage& image, const std::string& group_id, const std::string& name,
                                    const LimitedSetting& broker);
// For a setting that only groups have.
[[nodiscard]] std::string group_setting(const MetadataImage& image, const std::string& group_id,
                                        const std::string& name, std::string otherwise);

}  // namespace moldau::metadata
