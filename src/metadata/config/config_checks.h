// Whether a resource may have a whole set of settings: what AlterConfigs, IncrementalAlterConfigs and
// CreateTopics ask before records are written. Pure functions, any thread. Codes are those that Apache
// Kafka 4.4 answers.
#pragma once

#include "metadata/api_error.h"
#include "metadata/config/broker_layers.h"
#include "metadata/config/topic_config.h"

namespace moldau::metadata {

// All overrides of a topic, existing and new. INVALID_CONFIG. `defaults` is from topic_defaults().
[[nodiscard]] ApiError check_topic_configs(const ConfigMap& overrides, const TopicConfig& defaults);

// All dynamic values of one broker, or of all if `of_one_broker` is false, as far as no broker's file matters.
// INVALID_REQUEST.
[[nodiscard]] ApiError check_broker_configs(const ConfigMap& dynamic, bool of_one_broker);

// The rest: `now` is the broker's effective configuration, and `then` what it would be. INVALID_REQUEST.
[[nodiscard]] ApiError check_broker_change(const ConfigMap& now, const ConfigMap& then);

// All settings of a group; `broker` gives the bounds. INVALID_CONFIG.
[[nodiscard]] ApiError check_group_configs(const ConfigMap& settings, const ConfigMap& broker);

// All settings of a client metrics subscription (KIP-714). INVALID_REQUEST or INVALID_CONFIG.
[[nodiscard]] ApiError check_client_metrics_configs(const ConfigMap& settings);

}  // namespace moldau::metadata
