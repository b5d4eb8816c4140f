#include <fmt/format.h>

#include "cli/quota/quota.h"

namespace moldau::cli {

void add_quota_entity(Command command, QuotaEntityOptions& options) {
  command.add_option("--user", options.user, "User principal; covers all of its clients");
  command.add_option("--client", options.client, "Client id; with --user, only for that user");
  command.add_option("--ip", options.ip, "An IP address");
  command.add_flag("--every-user", options.every_user, "Default quota for users");
  command.add_flag("--every-client", options.every_client, "Default quota for client ids");
  command.add_flag("--every-ip", options.every_ip, "Default quota for IP addresses");
}

std::optional<client::QuotaEntity> quota_entity(const Context& context, const QuotaEntityOptions& options) {
  struct Part {
    const char* type;
    const char* option;
    const std::string& name;
    bool is_default;
  };
  const Part parts[] = {{"user", "user", options.user, options.every_user},
                        {"client-id", "client", options.client, options.every_client},
                        {"ip", "ip", options.ip, options.every_ip}};
  client::QuotaEntity entity;
  for (const Part& part : parts) {
    if (part.is_default && !part.name.empty()) {
      print_error(context, fmt::format("--{0} and --every-{0} are mutually exclusive", part.option),
                  "Specify only one of them");
      return std::nullopt;
    }
    if (part.is_default || !part.name.empty())
      entity[part.type] = part.is_default ? std::nullopt : std::optional(part.name);
  }
  if (!entity.empty()) return entity;
  print_error(context, "no quota entity specified",
              "Specify --user NAME, --client ID or --ip ADDRESS, or --every-client");
  return std::nullopt;
}

std::string describe_quota_entity(const client::QuotaEntity& entity) {
  std::string text;
  for (const char* type : {"user", "client-id", "ip"}) {
    const auto part = entity.find(type);
    if (part == entity.end()) continue;
    const std::string_view label = part->first == "client-id" ? "client" : std::string_view(part->first);
    text += fmt::format("{}{}", text.empty() ? "" : ", ",
                        part->second ? fmt::format("{} {}", label, *part->second) : fmt::format("every {}", label));
  }
  return text;
}

}  // namespace moldau::cli
