// Validates the complete config of a resource before AlterConfigs, IncrementalAlterConfigs or CreateTopics writes any
// records. Pure, thread-safe functions. Error codes match those of Apache Kafka 4.4.
#pragma once

#include "metadata/api_error.h"
#include "metadata/config/broker_layers.h"
#include "metadata/config/topic_config.h"

namespace moldau::metadata {

// Validates all overrides of a topic, both existing and new. Fails with INVALID_CONFIG. `defaults` comes from
// topic_defaults().
[[nodiscard]] ApiError check_topic_configs(const ConfigMap& overrides, const TopicConfig& defaults);

// Validates the dynamic configs of one broker, or the cluster-wide defaults if `per_broker` is false. Covers only
// checks that are independent of the static config. Fails with INVALID_REQUEST.
[[nodiscard]] ApiError check_broker_configs(const ConfigMap& dynamic, bool per_broker);

// Runs the broker checks that depend on the static config, given the `current` and `proposed` effective configs. Fails
// with INVALID_REQUEST.
[[nodiscard]] ApiError check_broker_change(const ConfigMap& current, const ConfigMap& proposed);

// Validates all configs of a group against the limits in the broker's effective config, `broker`. Fails with
// INVALID_CONFIG.
[[nodiscard]] ApiError check_group_configs(const ConfigMap& settings, const ConfigMap& broker);

// Validates all configs of a client metrics subscription (KIP-714). Fails with INVALID_REQUEST or INVALID_CONFIG.
[[nodiscard]] ApiError check_client_metrics_configs(const ConfigMap& settings);

}  // namespace moldau::metadata
