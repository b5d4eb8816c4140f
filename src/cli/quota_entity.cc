#include <fmt/format.h>

#include "cli/quota.h"

namespace moldau::cli {

void add_quota_entity(Command command, QuotaEntityOptions& options) {
  command.add_option("--user", options.user, "A user, whatever the client");
  command.add_option("--client", options.client, "A client id; with --user, only that user's");
  command.add_option("--ip", options.ip, "An IP address");
  command.add_flag("--every-user", options.every_user, "Each user without a quota of its own");
  command.add_flag("--every-client", options.every_client, "Each client id without a quota of its own");
  command.add_flag("--every-ip", options.every_ip, "Each IP address without a quota of its own");
}

std::optional<client::QuotaEntity> quota_entity(const Context& context, const QuotaEntityOptions& options) {
  struct Part {
    const char* type;
    const char* option;
    const std::string& name;
    bool every;
  };
  const Part parts[] = {{"user", "user", options.user, options.every_user},
                        {"client-id", "client", options.client, options.every_client},
                        {"ip", "ip", options.ip, options.every_ip}};
  client::QuotaEntity entity;
  for (const Part& part : parts) {
    if (part.every && !part.name.empty()) {
      complain(context, fmt::format("--{0} and --every-{0} exclude each other", part.option), "Give one of them");
      return std::nullopt;
    }
    if (part.every || !part.name.empty()) entity[part.type] = part.every ? std::nullopt : std::optional(part.name);
  }
  if (!entity.empty()) return entity;
  complain(context, "whom is the quota for?", "Give --user NAME, --client ID or --ip ADDRESS, or --every-client");
  return std::nullopt;
}

std::string describe_quota_entity(const client::QuotaEntity& entity) {
  std::string text;
  for (const char* type : {"user", "client-id", "ip"}) {
    const auto part = entity.find(type);
    if (part == entity.end()) continue;
    const std::string_view shown = part->first == "client-id" ? "client" : std::string_view(part->first);
    text += fmt::format("{}{}", text.empty() ? "" : ", ",
                        part->second ? fmt::format("{} {}", shown, *part->second) : fmt::format("every {}", shown));
  }
  return text;
}

}  // namespace moldau::cli
