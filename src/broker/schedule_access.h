// The access checks for the settings of a schedule topic. Brokers deliver with their own rights, so whoever directs
// them must be allowed to do the same by hand. The checks ignore the metadata, and so reveal nothing of it.
#pragma once

#include <optional>
#include <string_view>

#include "metadata/config/config_value.h"
#include "metadata/config/schedule_rules.h"
#include "security/gate.h"

namespace moldau::broker {

// The value, as the controller will read it, that an entry of a request gives to `key`; empty if it gives none.
[[nodiscard]] std::string_view value_set_by(const auto& config, std::string_view key) {
  constexpr int8_t delete_operation = 1;
  if constexpr (requires { config.config_operation; })
    if (config.config_operation == delete_operation) return {};
  return config.name == key && config.value ? metadata::trimmed(*config.value) : std::string_view();
}

// Why the caller may not give a new topic these settings; null if it may.
template <protocol::ApiKey api>
[[nodiscard]] std::optional<metadata::ApiError> schedule_denial(const security::Gate<api>& gate, const auto& configs) {
  using security::Operation;
  using security::ResourceType;
  for (const auto& config : configs) {
    const std::string_view target = value_set_by(config, metadata::schedule_target_key);
    if (!target.empty() && !gate.template may<Operation::write, ResourceType::topic>(target))
      return metadata::ApiError{protocol::ErrorCode::topic_authorization_failed,
                                "Setting moldau.schedule.target needs the permission to Write to the target."};
    const std::string_view group = value_set_by(config, metadata::schedule_group_key);
    if (!group.empty() && !gate.template may<Operation::describe, ResourceType::group>(group))
      return metadata::ApiError{protocol::ErrorCode::group_authorization_failed,
                                "Setting moldau.schedule.group needs the permission to Describe the group."};
  }
  return std::nullopt;
}

// The same for an existing topic, whose records would become readable in the target.
template <protocol::ApiKey api>
[[nodiscard]] std::optional<metadata::ApiError> schedule_denial(const security::Gate<api>& gate, const auto& configs,
                                                                std::string_view topic) {
  if (auto denial = schedule_denial(gate, configs)) return denial;
  for (const auto& config : configs)
    if (!value_set_by(config, metadata::schedule_target_key).empty() &&
        !gate.template may<security::Operation::read, security::ResourceType::topic>(topic))
      return metadata::ApiError{
          protocol::ErrorCode::topic_authorization_failed,
          "Setting moldau.schedule.target on an existing topic needs the permission to Read that topic."};
  return std::nullopt;
}

}  // namespace moldau::broker
