#include <fmt/format.h>

#include "cli/quota/quota.h"

namespace moldau::cli {

void add_quota_entity_options(Command command, QuotaEntityOptions& options) {
  command.add_option("--user", options.user, "User principal; covers all of its clients");
  command.add_option("--client CLIENT_ID", options.client, "Client id; with --user, only for that user");
  command.add_option("--ip ADDRESS", options.ip, "An IP address");
  command.add_flag("--every-user", options.every_user, "Default quota for users");
  command.add_flag("--every-client", options.every_client, "Default quota for client ids");
  command.add_flag("--every-ip", options.every_ip, "Default quota for IP addresses");
}

std::optional<client::QuotaEntity> quota_entity(const Context& context, const QuotaEntityOptions& options) {
  struct EntityComponent {
    const char* type;
    const char* option;
    const std::string& name;
    bool is_default;
  };
  const EntityComponent components[] = {{"user", "user", options.user, options.every_user},
                                        {"client-id", "client", options.client, options.every_client},
                                        {"ip", "ip", options.ip, options.every_ip}};
  client::QuotaEntity entity;
  for (const EntityComponent& component : components) {
    if (component.is_default && !component.name.empty()) {
      print_error(context, fmt::format("--{0} and --every-{0} are mutually exclusive", component.option),
                  "Specify only one of them");
      return std::nullopt;
    }
    if (component.is_default || !component.name.empty())
      entity[component.type] = component.is_default ? std::nullopt : std::optional(component.name);
  }
  if (!entity.empty()) return entity;
  print_error(context, "no quota entity specified",
              "Specify --user NAME, --client ID or --ip ADDRESS, or --every-client");
  return std::nullopt;
}

std::string describe_quota_entity(const client::QuotaEntity& entity) {
  std::string text;
  for (const char* type : {"user", "client-id", "ip"}) {
    const auto component = entity.find(type);
    if (component == entity.end()) continue;
    const std::string_view label = component->first == "client-id" ? "client" : std::string_view(component->first);
    text += fmt::format(
        "{}{}", text.empty() ? "" : ", ",
        component->second ? fmt::format("{} {}", label, *component->second) : fmt::format("every {}", label));
  }
  return text;
}

}  // namespace moldau::cli
