#include "metadata/config/tiering_rules.h"

#include <fmt/format.h>

#include <array>

#include "metadata/config/topic_defaults.h"
#include "protocol/topic_name.h"

namespace moldau::metadata {
namespace {

constexpr int64_t same_as_total = -2;

// The limits in one unit. A negative limit other than same_as_total is unlimited.
struct TierLimits {
  std::string_view unit;  // the last part of the keys
  int64_t total;
  int64_t local;
  int64_t copy_lag;
};

std::array<TierLimits, 2> tier_limits(const TopicConfig& config) {
  return {{{"bytes", config.retention_bytes, config.local_retention_bytes, config.remote_copy_lag_bytes},
           {"ms", config.retention_ms, config.local_retention_ms, config.remote_copy_lag_ms}}};
}

// `prefix` is "log." for the keys of a broker, and empty for those of a topic.
std::optional<std::string> local_retention_error(const TopicConfig& config, std::string_view prefix) {
  for (const auto& [unit, total, local, copy_lag] : tier_limits(config))
    if (total >= 0 && (local == -1 || local > total))
      return fmt::format(
          "Invalid value {0} for configuration {1}local.retention.{2}: it must not {3} {1}retention.{2} ({4})", local,
          prefix, unit, local == -1 ? "be unlimited, unlike" : "exceed", total);
  return std::nullopt;
}

std::optional<std::string> copy_lag_error(const TopicConfig& config, std::string_view prefix) {
  for (const auto& [unit, total, local, copy_lag] : tier_limits(config))
    if (const int64_t kept = local == same_as_total ? total : local; kept >= 0 && copy_lag > kept)
      return fmt::format(
          "Invalid value {0} for configuration {1}remote.copy.lag.{2}: it must not exceed {1}local.retention.{2} "
          "(effective value: {3})",
          copy_lag, prefix, unit, kept);
  return std::nullopt;
}

std::optional<std::string> disabled_copy_error(const TopicConfig& config) {
  for (const auto& [unit, total, local, copy_lag] : tier_limits(config))
    if (config.remote_log_copy_disable && local != same_as_total && local != total)
      return fmt::format(
          "With remote.log.copy.disable=true, new records stay on the local disk, so local.retention.{0} must be -2 "
          "or equal to retention.{0}",
          unit);
  return std::nullopt;
}

}  // namespace

bool is_tiering_enabled(const ConfigMap& node) {
  return node_value<"remote.log.storage.system.enable">(node) || !node_value<"moldau.remote.store">(node).empty();
}

bool is_tierable_topic(std::string_view name) {
  return !protocol::is_internal_topic(name) && name != protocol::cluster_metadata_topic &&
         name != protocol::remote_log_metadata_topic;
}

ApiError check_topic_tiering(std::string_view name, const ConfigMap& stored, const TopicConfig& proposed,
                             const ConfigMap& node) {
  const bool was_enabled = topic_config({}, stored).remote_storage_enable;
  if (!proposed.remote_storage_enable) {
    if (!was_enabled || proposed.remote_log_delete_on_disable) return {};
    return invalid_config(
        "It is invalid to disable remote storage without deleting remote data. To keep that data readable and stop "
        "uploading, set remote.log.copy.disable=true instead. To delete it, set remote.log.delete.on.disable=true "
        "too.");
  }
  if (!is_tiering_enabled(node))
    return invalid_config(
        "Tiered Storage functionality is disabled, so a topic cannot have remote.storage.enable=true. Set "
        "moldau.remote.store on all nodes; a dedicated controller needs only remote.log.storage.system.enable=true.");
  if (!was_enabled && !is_tierable_topic(name))
    return invalid_config(fmt::format("The internal topic {} cannot have remote.storage.enable=true", name));
  if (proposed.cleanup_compact)
    return invalid_config("remote.storage.enable=true requires cleanup.policy=delete or an empty cleanup.policy");
  for (const auto& error :
       {local_retention_error(proposed, ""), copy_lag_error(proposed, ""), disabled_copy_error(proposed)})
    if (error) return invalid_config(*error);
  return {};
}

std::optional<std::string> check_static_local_retention(const ConfigMap& node) {
  return local_retention_error(topic_defaults(node), "log.");
}

std::optional<std::string> check_dynamic_local_retention(const ConfigMap& node) {
  const TopicConfig defaults = topic_defaults(node);
  if (auto error = local_retention_error(defaults, "log.")) return error;
  return copy_lag_error(defaults, "log.");
}

}  // namespace moldau::metadata
