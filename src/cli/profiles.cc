#include "cli/profiles.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <fstream>

#include "cli/client_settings.h"
#include "cli/session.h"
#include "cli/suggestion.h"

namespace moldau::cli {

using client::client_result;

namespace {

constexpr size_t max_profile_name_length = 64;

std::string environment_value(const char* variable) {
  const char* value = std::getenv(variable);
  return value == nullptr ? "" : value;
}

bool is_profile_name(std::string_view name) {
  const auto is_alphanumeric = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  return !name.empty() && name.size() <= max_profile_name_length && is_alphanumeric(name.front()) &&
         std::ranges::all_of(name, [&](char c) { return is_alphanumeric(c) || c == '.' || c == '_' || c == '-'; });
}

// Returns the name of the profile to use; empty for none.
client_result<std::string> choose_profile(const Context& context, ConnectionArguments given) {
  if (!context.profile.empty() && given.has_command_config)
    return fail(client::Error{.message = "both --profile and --command-config are given",
                              .advice = "Use only one; -X KEY=VALUE overrides a single setting"});
  if (given.has_profile) return context.profile;
  if (given.has_bootstrap || given.has_command_config) return "";
  const std::string from_environment = environment_value("MOLDAU_PROFILE");
  for (const char* variable : {"MOLDAU_BOOTSTRAP_SERVER", "MOLDAU_COMMAND_CONFIG"}) {
    if (environment_value(variable).empty()) continue;
    if (from_environment.empty()) return "";
    return fail(client::Error{.message = fmt::format("both MOLDAU_PROFILE and {} are set", variable),
                              .advice = "Unset one, or choose the cluster with --profile or --bootstrap-server"});
  }
  return std::getenv("MOLDAU_PROFILE") != nullptr ? from_environment : current_profile();
}

client_result<> resolve_connection(Context& context) {
  ConnectionArguments given = context.given;
  metadata::ConfigMap overrides;
  MOLDAU_CHECK(apply_client_settings(overrides, context.client_settings));
  if (const std::string* servers = metadata::find_raw_value(overrides, "bootstrap.servers");
      servers && !given.has_bootstrap) {
    context.bootstrap = *servers;
    given.has_bootstrap = true;
  }
  MOLDAU_TRY(std::string profile, choose_profile(context, given));
  context.profile = std::move(profile);
  if (!context.profile.empty()) {
    MOLDAU_TRY(const auto path, existing_profile_path(context.profile));
    context.command_config = path.string();
  } else {
    if (!given.has_command_config) context.command_config = environment_value("MOLDAU_COMMAND_CONFIG");
    if (const std::string servers = environment_value("MOLDAU_BOOTSTRAP_SERVER");
        !given.has_bootstrap && !servers.empty()) {
      context.bootstrap = servers;
      given.has_bootstrap = true;
    }
  }
  if (given.has_bootstrap) return {};
  MOLDAU_TRY(const ClientProperties properties, client_properties(context));
  if (const std::string* servers = properties.find("bootstrap.servers"))
    context.bootstrap = *servers;
  else if (!context.profile.empty())
    return fail(client::Error{.message = fmt::format("profile {} has no bootstrap.servers", context.profile),
                              .advice = "Add it to " + context.command_config});
  return {};
}

}  // namespace

std::filesystem::path config_directory() {
  // The XDG specification says to ignore a relative path.
  if (const std::string base = environment_value("XDG_CONFIG_HOME"); base.starts_with('/')) return base + "/moldau";
  const std::string home = environment_value("HOME");
  return home.empty() ? "" : home + "/.config/moldau";
}

std::filesystem::path current_profile_file() { return config_directory() / "current-profile"; }

std::string current_profile() {
  if (config_directory().empty()) return "";
  std::ifstream file(current_profile_file());
  std::string name;
  file.width(max_profile_name_length + 1);
  file >> name;
  return name;
}

std::vector<std::string> profile_names() {
  std::vector<std::string> names;
  if (config_directory().empty()) return names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(config_directory() / "profiles", error), end; entry != end;
       entry.increment(error))
    if (entry->path().extension() == ".properties" && is_profile_name(entry->path().stem().string()))
      names.push_back(entry->path().stem().string());
  std::ranges::sort(names);
  return names;
}

client_result<std::filesystem::path> profile_path(std::string_view name) {
  if (!is_profile_name(name))
    return fail(client::Error{
        .message = fmt::format("invalid profile name '{}'", name),
        .advice = fmt::format("Use up to {} letters, digits, '.', '_' and '-', and start with a letter or digit",
                              max_profile_name_length)});
  if (config_directory().empty())
    return fail(
        client::Error{.message = "there is no directory for profiles", .advice = "Set HOME or XDG_CONFIG_HOME"});
  return config_directory() / "profiles" / fmt::format("{}.properties", name);
}

client_result<std::filesystem::path> existing_profile_path(std::string_view name) {
  MOLDAU_TRY(auto path, profile_path(name));
  if (std::error_code error; std::filesystem::exists(path, error)) return path;
  const std::string suggestion = did_you_mean(name, profile_names());
  return fail(client::Error{.message = fmt::format("there is no profile {}", name),
                            .advice = suggestion.empty() ? "See which exist with: moldau profile list" : suggestion});
}

void select_connection(Context& context) {
  if (const auto resolved = resolve_connection(context); !resolved) context.connection_error = resolved.error();
}

}  // namespace moldau::cli
