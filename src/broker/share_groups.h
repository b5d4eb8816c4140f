// Helpers shared by the share group handlers (KIP-932).
#pragma once

#include "broker/broker.h"
#include "broker/request.h"
#include "metadata/group_settings.h"

namespace moldau::broker {

inline constexpr const char* share_groups_not_enabled =
    "Share groups are not enabled. Set the feature share.version to 1 or higher: kafka-features upgrade --feature "
    "share.version=1";

// Whether the share.version feature is enabled in the cluster.
[[nodiscard]] inline bool are_share_groups_enabled(const RequestContext& context) {
  return context.image()->feature_level("share.version") >= 1;
}

// The group's acquisition lock duration.
[[nodiscard]] inline int32_t share_lock_duration_ms(const RequestContext& context, const std::string& group) {
  return metadata::group_setting(*context.image(), group, "share.record.lock.duration.ms",
                                 context.broker.config.groups.share.record_lock_duration_ms);
}

}  // namespace moldau::broker
