// Which topics may use tiered storage (KIP-405), and which combinations of its topic and broker configs are valid.
// Pure, thread-safe functions. The rules and error codes are those of Apache Kafka 4.4, except for internal topics.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "metadata/api_error.h"
#include "metadata/config/config_map.h"
#include "metadata/config/topic_config.h"

namespace moldau::metadata {

// Whether a node's config switches tiered storage on, in Moldau's style or in Kafka's.
[[nodiscard]] bool is_tiering_enabled(const ConfigMap& node);

// False for internal topics and __remote_log_metadata. Kafka accepts remote.storage.enable for some of them and ignores
// it, so the metadata may contain it although check_topic_tiering() rejects it.
[[nodiscard]] bool is_tierable_topic(std::string_view name);

// Validates the `proposed` config of a topic whose overrides are `stored` so far (empty for a new topic). `node` is the
// config of the validating node. Fails with INVALID_CONFIG.
[[nodiscard]] ApiError check_topic_tiering(std::string_view name, const ConfigMap& stored, const TopicConfig& proposed,
                                           const ConfigMap& node);

// Return the first error in log.local.retention.*. As in Kafka, log.remote.copy.lag.* is checked only for dynamic
// updates.
[[nodiscard]] std::optional<std::string> check_static_local_retention(const ConfigMap& node);
[[nodiscard]] std::optional<std::string> check_dynamic_local_retention(const ConfigMap& node);

}  // namespace moldau::metadata
