// Parses topic, group and broker config changes from the command line.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/context.h"
#include "client/admin/topics.h"

namespace moldau::cli {

// Parses the arguments of --set (key=value) and --unset (key), and converts units such as 7d. Prints an error and
// returns nullopt if any argument is invalid.
[[nodiscard]] std::optional<std::vector<client::ConfigChange>> parse_config_changes(
    const Context& context, const std::vector<std::string>& set, const std::vector<std::string>& unset);

}  // namespace moldau::cli
