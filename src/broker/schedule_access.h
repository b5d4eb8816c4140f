// Authorization for schedule topic configs. Brokers deliver scheduled records with broker privileges, so the caller
// must be authorized to perform the same operations directly; otherwise a schedule topic would bypass the ACLs. The
// checks do not consult the metadata, so they cannot reveal whether a topic exists.
#pragma once

#include <optional>
#include <string_view>

#include "metadata/config/config_value.h"
#include "metadata/config/schedule_rules.h"
#include "security/gate.h"

namespace moldau::broker {

// The value that a request's config entry assigns to `key`, with whitespace trimmed as the controller will trim it.
// Empty if the entry does not set `key`.
[[nodiscard]] std::string_view value_set_by(const auto& config, std::string_view key) {
  constexpr int8_t delete_operation = 1;
  if constexpr (requires { config.config_operation; })
    if (config.config_operation == delete_operation) return {};
  return config.name == key && config.value ? trimmed(*config.value) : std::string_view();
}

// Returns an error if the caller is not authorized to create a topic with these configs, otherwise null.
template <protocol::ApiKey api>
[[nodiscard]] std::optional<metadata::ApiError> schedule_authorization_error(const security::Gate<api>& gate,
                                                                             const auto& configs) {
  using security::Operation;
  using security::ResourceType;
  for (const auto& config : configs) {
    const std::string_view target = value_set_by(config, metadata::schedule_target_key);
    if (!target.empty() && !gate.template may<Operation::write, ResourceType::topic>(target))
      return metadata::ApiError{protocol::ErrorCode::topic_authorization_failed,
                                "Setting moldau.schedule.target requires Write permission on the target topic."};
    const std::string_view group = value_set_by(config, metadata::schedule_group_key);
    if (!group.empty() && !gate.template may<Operation::describe, ResourceType::group>(group))
      return metadata::ApiError{protocol::ErrorCode::group_authorization_failed,
                                "Setting moldau.schedule.group requires Describe permission on the group."};
  }
  return std::nullopt;
}

// Overload for an existing topic. Also requires Read permission on that topic, because its records would become
// readable in the target topic.
template <protocol::ApiKey api>
[[nodiscard]] std::optional<metadata::ApiError> schedule_authorization_error(const security::Gate<api>& gate,
                                                                             const auto& configs,
                                                                             std::string_view topic) {
  if (auto denial = schedule_authorization_error(gate, configs)) return denial;
  for (const auto& config : configs)
    if (!value_set_by(config, metadata::schedule_target_key).empty() &&
        !gate.template may<security::Operation::read, security::ResourceType::topic>(topic))
      return metadata::ApiError{
          protocol::ErrorCode::topic_authorization_failed,
          "Setting moldau.schedule.target on an existing topic requires Read permission on that topic."};
  return std::nullopt;
}

}  // namespace moldau::broker
