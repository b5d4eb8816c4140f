#include "cli/config_changes.h"

#include <fmt/format.h>

#include "cli/key_value.h"

namespace moldau::cli {

std::optional<std::vector<client::ConfigChange>> parse_config_changes(const Context& context,
                                                                      const std::vector<std::string>& set,
                                                                      const std::vector<std::string>& unset) {
  std::vector<client::ConfigChange> changes;
  for (const std::string& setting : set) {
    auto parsed = parse_key_value(setting);
    if (!parsed) {
      print_error(context, fmt::format("invalid setting '{}'", setting),
                  "Use --set key=value, such as --set retention.ms=60000");
      return std::nullopt;
    }
    changes.push_back({std::move(parsed->first), std::move(parsed->second)});
  }
  for (const std::string& name : unset) changes.push_back({name, std::nullopt});
  return changes;
}

}  // namespace moldau::cli
