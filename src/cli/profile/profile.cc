// `moldau profile`: creates, lists, shows, selects and deletes profiles. None of these connects to a cluster.
#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/client_keys.h"
#include "cli/client_settings.h"
#include "cli/commands.h"
#include "cli/profile/profile_file.h"
#include "cli/profiles.h"
#include "cli/session.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

using client::client_result;

struct ProfileOptions {
  std::string name;
  std::string schema_registry;
  std::string user;
  bool should_replace = false;
  bool use_none = false;
  bool assume_yes = false;
};

void report_profile(const Context& context, const std::string& name, std::string_view outcome, std::string_view text) {
  if (context.is_json)
    print_json(boost::json::object{{"profile", name}, {"result", outcome}});
  else
    print(fmt::format("{}\n", text));
}

client_result<> remove_profile_file(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::remove(path, error);
  if (!error) return {};
  return fail(client::Error{.kind = client::Error::Kind::server,
                            .message = fmt::format("cannot delete {}: {}", path.string(), error.message())});
}

// Collects a new profile's settings from the command line. Neither the environment nor another profile contributes.
client_result<metadata::ConfigMap> new_profile_properties(const Context& context, const ProfileOptions& options) {
  metadata::ConfigMap properties;
  if (context.given.has_command_config) {
    MOLDAU_TRY(properties, read_unresolved_properties(context.command_config));
  }
  std::vector<std::string> settings = context.client_settings;
  if (context.given.has_bootstrap) settings.push_back("bootstrap.servers=" + context.bootstrap);
  if (!options.schema_registry.empty()) settings.push_back("schema.registry.url=" + options.schema_registry);
  if (!options.user.empty()) {
    const std::string password = read_password();
    if (password.empty())
      return fail(client::Error{.message = "the password is empty",
                                .advice = "Enter a password at the prompt, or pipe it to standard input"});
    settings.insert(settings.end(), {"user=" + options.user, "pass=" + password});
  }
  MOLDAU_CHECK(apply_client_settings(properties, settings));
  if (!properties.contains("bootstrap.servers"))
    return fail(
        client::Error{.message = "the profile has no broker address", .advice = "Add --bootstrap-server HOST:PORT"});
  if (const std::string& servers = properties["bootstrap.servers"]; !servers.contains("${"))
    MOLDAU_CHECK(cluster_options({.bootstrap = servers}));
  for (auto& [key, value] : properties) {
    if (const auto warning = check_client_key(key)) warn(context, *warning);
    // The profile is used from any directory.
    std::error_code error;
    if (key.ends_with(".location") && !value.empty() && !value.contains("${"))
      value = std::filesystem::absolute(value, error).string();
  }
  return properties;
}

client_result<> create_profile(const Context& context, const ProfileOptions& options) {
  MOLDAU_TRY(const auto path, profile_path(options.name));
  if (std::error_code error; !options.should_replace && std::filesystem::exists(path, error))
    return fail(client::Error{.kind = client::Error::Kind::server,
                              .message = fmt::format("profile {} already exists", options.name),
                              .advice = fmt::format("Add --replace, or edit {}", path.string())});
  MOLDAU_TRY(const auto properties, new_profile_properties(context, options));
  MOLDAU_CHECK(write_private_file(path, properties_text(properties)));
  report_profile(
      context, options.name, "created",
      fmt::format("Created profile {0} in {1}.\nUse it with --profile {0}, or from now on: moldau profile use {0}",
                  options.name, path.string()));
  return {};
}

void list_profiles(const Context& context) {
  tooling::Table table({{""}, {"PROFILE"}, {"BROKERS"}, {"PROTOCOL"}, {"SCHEMA REGISTRY"}});
  boost::json::array json;
  for (const std::string& name : profile_names()) {
    const auto properties = read_unresolved_properties(profile_path(name)->string());
    if (!properties) warn(context, properties.error().message);
    const auto shown = [&](std::string_view key, std::string_view fallback) {
      const std::string* value = properties ? metadata::find_raw_value(*properties, key) : nullptr;
      return value == nullptr ? std::string(fallback) : displayed_value(key, *value);
    };
    const bool is_selected = name == context.profile;
    table.add({is_selected ? "*" : "", name, shown("bootstrap.servers", "?"), shown("security.protocol", "PLAINTEXT"),
               shown("schema.registry.url", "-")});
    json.push_back(
        boost::json::object{{"profile", name}, {"selected", is_selected}, {"brokers", shown("bootstrap.servers", "")}});
  }
  if (context.is_json)
    print_json(json);
  else
    print(table.is_empty() ? "There are no profiles. Create one: moldau profile create NAME -b HOST:PORT\n"
                           : table.to_string());
}

client_result<> show_profile(const Context& context, const ProfileOptions& options) {
  const std::string name = options.name.empty() ? context.profile : options.name;
  if (name.empty())
    return fail(context.connection_error.value_or(
        client::Error{.message = "no profile is selected", .advice = "Name one; see: moldau profile list"}));
  MOLDAU_TRY(const auto path, existing_profile_path(name));
  MOLDAU_TRY(const auto properties, read_unresolved_properties(path.string()));
  tooling::Table table({{"SETTING"}, {"VALUE"}});
  boost::json::object settings;
  for (const auto& [key, value] : properties) {
    table.add({key, displayed_value(key, value)});
    settings[key] = displayed_value(key, value);
  }
  if (context.is_json)
    print_json(boost::json::object{{"profile", name}, {"file", path.string()}, {"settings", std::move(settings)}});
  else
    print(fmt::format("Profile {} in {}\n\n{}", name, path.string(), table.to_string()));
  return {};
}

client_result<> use_profile(const Context& context, const ProfileOptions& options) {
  if (options.use_none == !options.name.empty())
    return fail(client::Error{.message = "specify either a profile or --none", .advice = "See: moldau profile list"});
  if (options.use_none) {
    if (!config_directory().empty()) MOLDAU_CHECK(remove_profile_file(current_profile_file()));
    report_profile(context, "", "selected", "Commands now use no profile.");
    return {};
  }
  MOLDAU_CHECK(existing_profile_path(options.name));
  MOLDAU_CHECK(write_private_file(current_profile_file(), options.name + "\n"));
  report_profile(context, options.name, "selected", fmt::format("Commands now use profile {}.", options.name));
  Context later;
  select_connection(later);
  if (later.profile != options.name)
    warn(context,
         "in this shell, MOLDAU_PROFILE, MOLDAU_BOOTSTRAP_SERVER or MOLDAU_COMMAND_CONFIG overrides that; unset it");
  return {};
}

ExitCode delete_profile(const Context& context, const ProfileOptions& options) {
  const auto path = existing_profile_path(options.name);
  if (!path) return fail_with(context, path.error());
  if (!confirm(options.assume_yes, fmt::format("Delete profile {} with its credentials?", options.name)))
    return ExitCode::failed;
  const bool was_current = current_profile() == options.name;
  auto removed = remove_profile_file(*path);
  if (removed && was_current) removed = remove_profile_file(current_profile_file());
  if (!removed) return fail_with(context, removed.error());
  report_profile(
      context, options.name, "deleted",
      fmt::format("Deleted profile {}.{}", options.name, was_current ? " Commands now use no profile." : ""));
  return ExitCode::ok;
}

}  // namespace

void add_profile(Command app, Context& context) {
  auto options = std::make_shared<ProfileOptions>();
  const auto handler = [options, &context](client_result<> (*action)(const Context&, const ProfileOptions&)) {
    return [options, action, &context] {
      const auto done = action(context, *options);
      return done ? ExitCode::ok : fail_with(context, done.error());
    };
  };
  Command profile = app.add_command("profile", "Keep the addresses and credentials of clusters under names");

  Command create = profile.add_command("create", "Store the connection that -b, -C and -X describe as a profile");
  create.add_option("name", options->name, "The profile's name").required();
  create.add_option("--user", options->user,
                    "Log in as this user; the password is read from standard input. The mechanism is SCRAM-SHA-512, "
                    "unless -X sasl.mechanism names another");
  create.add_option("--schema-registry URL", options->schema_registry, "The cluster's schema registry");
  create.add_flag("--replace", options->should_replace, "Overwrite an existing profile");
  create.set_handler(handler(create_profile));

  profile.add_command("list", "List the profiles; * marks the selected one").set_handler([&context] {
    list_profiles(context);
    return ExitCode::ok;
  });

  Command show = profile.add_command("show", "Show a profile's settings, without its secrets");
  show.add_option("name", options->name, "The profile (default: the selected one)");
  show.set_handler(handler(show_profile));

  Command use = profile.add_command("use", "Select the profile for all later commands that name no other cluster");
  use.add_option("name", options->name, "The profile");
  use.add_flag("--none", options->use_none, "Stop using a profile");
  use.set_handler(handler(use_profile));

  Command remove = profile.add_command("delete", "Delete a profile");
  remove.add_option("name", options->name, "The profile").required();
  remove.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  remove.set_handler([options, &context] { return delete_profile(context, *options); });
}

}  // namespace moldau::cli
