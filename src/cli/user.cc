#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <cstdio>
#include <memory>

#include "base/human_readable.h"
#include "cli/commands.h"
#include "cli/context.h"
#include "cli/session.h"
#include "tooling/scram_users.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct UserOptions {
  std::string name;
  std::string mechanism;  // empty selects both SCRAM mechanisms
};

task<ExitCode> list_users(const Context& context, client::Cluster& cluster) {
  const auto users = co_await client::describe_scram_users(cluster);
  if (!users) co_return fail_with(context, users.error());
  tooling::Table table({{"USER"}, {"MECHANISMS"}});
  for (const auto& [user, credentials] : *users) {
    std::string text;
    for (const client::ScramCredentialInfo& credential : credentials)
      text.append(text.empty() ? "" : ", ").append(sasl::name_of(credential.mechanism));
    if (context.is_json) print_json(tooling::user_json(user, credentials));
    table.add({printable(user), text});
  }
  if (!context.is_json) print(users->empty() ? "No users have SCRAM credentials.\n" : table.to_string());
  co_return ExitCode::ok;
}

void report_user(const Context& context, std::string_view name, std::string_view outcome) {
  if (context.is_json)
    print_json(boost::json::object{{"user", name}, {"result", outcome}});
  else
    print(fmt::format("User {} {}.\n", printable(name), outcome));
}

task<ExitCode> upsert_credentials(const Context& context, const UserOptions& options, const std::string& password,
                                  client::Cluster& cluster) {
  const auto outcome =
      co_await tooling::set_password(cluster, options.name, password, tooling::scram_mechanisms(options.mechanism));
  if (!outcome) co_return fail_with(context, outcome.error());
  report_user(context, options.name, "can log in");
  co_return ExitCode::ok;
}

task<ExitCode> remove_credentials(const Context& context, const UserOptions& options, client::Cluster& cluster) {
  const auto removed =
      co_await tooling::remove_password(cluster, options.name, tooling::scram_mechanisms(options.mechanism));
  if (!removed) co_return fail_with(context, removed.error());
  if (!*removed) {
    print_error(context, fmt::format("no matching SCRAM credential for user {}", printable(options.name)),
                "List the existing credentials with: moldau user list");
    co_return ExitCode::failed;
  }
  report_user(context, options.name, "can no longer log in with this password");
  co_return ExitCode::ok;
}

}  // namespace

void add_user(Command app, Context& context) {
  Command user = app.add_command("user", "List, add and remove SCRAM users");
  user.add_command("list", "List the users").set_handler([&context] {
    return run_with_cluster(context, [&context](client::Cluster& cluster) { return list_users(context, cluster); });
  });

  const auto options = std::make_shared<UserOptions>();
  const auto add_user_arguments = [&](Command command) {
    command.add_option("name", options->name, "The user's name").required();
    command
        .add_option("--mechanism SCRAM-SHA-256|SCRAM-SHA-512", options->mechanism,
                    "Only for this mechanism (default: both)")
        .one_of({"SCRAM-SHA-256", "SCRAM-SHA-512"});
    return command;
  };
  add_user_arguments(
      user.add_command("add", "Add a user or change a user's password; the password is read from standard input"))
      .set_handler([options, &context] {
        const std::string password = read_password();
        if (password.empty()) {
          print_error(context, "the password is empty", "Enter a password at the prompt, or pipe it to standard input");
          return ExitCode::usage;
        }
        return run_with_cluster(context, [&](client::Cluster& cluster) {
          return upsert_credentials(context, *options, password, cluster);
        });
      });
  add_user_arguments(user.add_command("remove", "Remove a user's SCRAM credentials")).set_handler([options, &context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return remove_credentials(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
