#include "cli/config_changes.h"

#include <fmt/format.h>

#include "cli/key_value.h"
#include "tooling/config_units.h"

namespace moldau::cli {

std::optional<std::vector<client::ConfigChange>> parse_config_changes(const Context& context,
                                                                      const std::vector<std::string>& set,
                                                                      const std::vector<std::string>& unset) {
  std::vector<client::ConfigChange> changes;
  for (const std::string& setting : set) {
    auto parsed = parse_key_value(setting);
    if (!parsed) {
      print_error(context, fmt::format("invalid setting '{}'", setting),
                  "Use --set key=value, such as --set retention.ms=7d");
      return std::nullopt;
    }
    auto value = tooling::plain_config_value(parsed->first, parsed->second);
    if (!value) {
      print_error(context, value.error());
      return std::nullopt;
    }
    changes.push_back({std::move(parsed->first), *std::move(value)});
  }
  for (const std::string& name : unset) changes.push_back({name, std::nullopt});
  return changes;
}

}  // namespace moldau::cli
