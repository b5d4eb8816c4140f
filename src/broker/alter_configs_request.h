// Serves AlterConfigs and IncrementalAlterConfigs. They differ only in how the controller applies them.
#pragma once

#include <string>
#include <vector>

#include "broker/ask_controller.h"
#include "broker/config_access.h"
#include "broker/named_twice.h"
#include "broker/refuse_unusable_configs.h"
#include "broker/reply.h"

namespace moldau::broker {

// Refuses the resources that the caller may not alter, and sends the others to the controller. The answers are in the
// order of the request.
template <protocol::ApiKey api, class Request>
runtime::task<Reply> serve_alter_configs(RequestContext& context, security::Gate<api> gate, Request request) {
  using Key = std::pair<int8_t, std::string>;
  const auto key_of = [](const auto& resource) { return Key{resource.resource_type, resource.resource_name}; };
  std::vector<Key> order;
  for (const auto& resource : request.resources) order.push_back(key_of(resource));
  const NamedTwice<Key> twice(request.resources, key_of);
  // Answered here: what is left of a request must be authorized to the last resource.
  decltype(request.resources) repeated;
  std::erase_if(request.resources, [&](const auto& resource) {
    if (!twice.contains(key_of(resource))) return false;
    repeated.push_back(resource);
    return true;
  });
  const auto sifted = gate.template sift<security::Operation::alter_configs>(
      request.resources,
      [](const auto& resource) { return owner_of_config(resource.resource_type, resource.resource_name); });
  const std::vector<ConfigRefusal> refused = co_await refuse_unusable(context, request);
  auto response = co_await ask_controller(context, sifted.kept, std::move(request));
  const auto refuse = [&response](int8_t type, const std::string& name, std::string message) {
    auto& answer = response.responses.emplace_back();
    answer.error_code = protocol::ErrorCode::invalid_request;
    answer.error_message = std::move(message);
    answer.resource_type = type;
    answer.resource_name = name;
  };
  for (const auto& resource : repeated)
    refuse(resource.resource_type, resource.resource_name, "Each resource must appear at most once.");
  for (const ConfigRefusal& refusal : refused)
    refuse(static_cast<int8_t>(metadata::ResourceType::broker), refusal.resource_name, refusal.problem);
  for (const auto& resource : sifted.denied) {
    auto& answer = response.responses.emplace_back();
    const protocol::ErrorCode error = config_denial(resource.resource_type);
    answer.error_code = error;
    // In Kafka the broker refuses loggers, without a message. The controller refuses everything else, with a message.
    const bool is_logger = resource.resource_type == static_cast<int8_t>(metadata::ResourceType::broker_logger);
    answer.error_message = is_logger ? std::nullopt : std::optional(std::string(protocol::error_message(error)));
    answer.resource_type = resource.resource_type;
    answer.resource_name = resource.resource_name;
  }
  if (!sifted.denied.empty() || !refused.empty() || !repeated.empty())
    std::ranges::sort(response.responses, {},
                      [&](const auto& answer) { return std::ranges::find(order, key_of(answer)); });
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
