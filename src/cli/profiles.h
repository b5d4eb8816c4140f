// Named profiles: Kafka client properties files in $XDG_CONFIG_HOME/moldau/profiles, and the choice among them.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "cli/context.h"

namespace moldau::cli {

// $XDG_CONFIG_HOME/moldau or ~/.config/moldau; empty if neither variable is set.
[[nodiscard]] std::filesystem::path config_directory();
// The file that names the profile which `moldau profile use` chose.
[[nodiscard]] std::filesystem::path current_profile_file();
// Empty if there is none.
[[nodiscard]] std::string current_profile();
// Sorted.
[[nodiscard]] std::vector<std::string> profile_names();

// Returns where the profile is or would be stored. Fails if `name` is invalid, or if there is no config directory.
[[nodiscard]] client::client_result<std::filesystem::path> profile_path(std::string_view name);
// Like profile_path(), but also fails if the profile does not exist.
[[nodiscard]] client::client_result<std::filesystem::path> existing_profile_path(std::string_view name);

// Decides which cluster the command connects to, and completes `context` from the environment and the profile. The
// command line wins over the environment, and that over `moldau profile use`. A profile is never combined with an
// address unless both are on the command line, because its password would go to another cluster. A failure is stored in
// `context.connection_error`, so that it does not stop commands that connect to nothing.
void select_connection(Context& context);

}  // namespace moldau::cli
