#include <fmt/format.h>

#include <memory>

#include "base/log.h"
#include "cli/commands.h"
#include "cli/progress.h"
#include "cli/scram_user.h"
#include "cli/session.h"
#include "cli/tiers/restore_output.h"
#include "cli/tiers/store_config.h"
#include "cli/units.h"
#include "objects/open_store.h"
#include "quorum/raft/format.h"
#include "runtime/real/environment.h"

namespace moldau::cli {

namespace {

struct RestoreArguments {
  std::string from;
  ConfigSource config;
  std::string quiet_time = "10s";
  std::vector<std::string> users;
  tiers::RestoreOptions options;
};

// The restored node reads its remote segments from the store in its file, so that must be the one that is restored.
result<void, std::string> check_restore_arguments(RestoreArguments& arguments, const StoreConfig& config) {
  MOLDAU_TRY(const metadata::RemoteStoreConfig from, metadata::parse_store_location(arguments.from));
  const metadata::RemoteStoreConfig& store = *config.tiering.store;
  const auto path_of = [](const metadata::RemoteStoreConfig& config) {
    return config.directory.empty() ? config.prefix : fmt::format("{}/{}", config.directory, config.prefix);
  };
  if (from.bucket != store.bucket || path_of(from) != path_of(store))
    return fail(fmt::format("--from is not the store in {0}: set moldau.remote.store in {0} to the same value",
                            arguments.config.file));
  const auto quiet_ms = parse_duration_ms(arguments.quiet_time);
  if (!quiet_ms || *quiet_ms < 0 || *quiet_ms > INT32_MAX)
    return fail(fmt::format("invalid --quiet-time '{}': use a duration such as 10s", arguments.quiet_time));
  arguments.options.quiet_ms = *quiet_ms;
  arguments.options.is_read_only = arguments.options.is_read_only || config.tiering.is_read_only;
  for (const std::string& text : arguments.users) {
    MOLDAU_TRY(metadata::MetadataRecord user, parse_scram_user(text));
    arguments.options.users.push_back(std::move(user));
  }
  return {};
}

task<void> restore_and_report(const Context& context, const RestoreArguments& arguments, const StoreConfig& config,
                              const ClientProperties& properties, runtime::Environment& environment,
                              ExitCode& exit_code) {
  constexpr double line_interval_seconds = 10;
  tiers::RestoreOptions options = arguments.options;
  auto security = co_await properties.load_security(environment);
  if (!security) {
    exit_code = fail_with(context, security.error());
    co_return;
  }
  options.connection.security = *std::move(security);
  Progress progress(!context.is_json);
  double next_line_seconds = line_interval_seconds;
  options.on_stage = [&](std::string_view stage) {
    progress.clear();
    if (!context.is_json) fmt::print(stderr, "{}\n", stage);
  };
  options.on_progress = [&](const tiers::RestoreProgress& done) {
    if (progress.is_due()) progress.show(restore_progress_bar(done));
    if (is_error_terminal() || progress.elapsed_seconds() < next_line_seconds) return;
    next_line_seconds = progress.elapsed_seconds() + line_interval_seconds;
    options.on_stage(restore_progress_bar(done));
  };
  const auto report = co_await tiers::restore_cluster(
      environment, objects::open_store(environment, *config.tiering.store), config.node, options);
  progress.clear();
  if (!report) {
    print_error(context, report.error(), "Nothing was restored. Once the cause is fixed, run the command again");
    co_return;
  }
  print_restore_report(context, *report, options, arguments.config.file);
  exit_code = report->damage.empty() ? ExitCode::ok : ExitCode::corrupt;
}

ExitCode run_restore(const Context& context, RestoreArguments& arguments) {
  const auto config = load_store_config(
      context, arguments.config, "The restored node needs it too: set moldau.remote.store to the value of --from");
  if (!config) return ExitCode::usage;
  if (const auto checked = check_restore_arguments(arguments, *config); !checked) {
    print_error(context, checked.error(), "");
    return ExitCode::usage;
  }
  const auto properties = client_properties(context);
  if (!properties) return fail_with(context, properties.error());
  set_log_level(LogLevel::error);
  ExitCode exit_code = ExitCode::failed;
  const auto environment = runtime::make_real_environment({.is_private = raft::may_hold_secrets});
  environment->run(
      [&] { return restore_and_report(context, arguments, *config, *properties, *environment, exit_code); });
  return exit_code;
}

}  // namespace

void add_restore(Command app, Context& context) {
  auto arguments = std::make_shared<RestoreArguments>();
  Command command = app.add_command("restore", "Restore a lost cluster from its object store, onto one new node");
  command.add_option("--from STORE", arguments->from, "The store: s3://BUCKET/PREFIX/ or a directory").required();
  command
      .add_option("-c,--config FILE", arguments->config.file, "Configuration file of the new node, with the same store")
      .required();
  command.add_flag("--dry-run", arguments->options.is_dry_run, "Check the backup and show what would come back");
  command.add_flag("--read-only", arguments->options.is_read_only,
                   "A drill: neither this command nor the restored cluster ever writes to the store");
  command.add_flag("--force", arguments->options.is_forced,
                   "Take the store over even if its cluster seems to be running");
  command.add_option("--quiet-time DURATION", arguments->quiet_time, "How long the store must stay unchanged first")
      .show_default();
  command.add_option("-S,--add-scram CREDENTIAL", arguments->users,
                     "A SCRAM credential, as 'SCRAM-SHA-512=[name=NAME,password=PASSWORD]'; may be repeated");
  command.set_handler([arguments, &context] { return run_restore(context, *arguments); });
}

}  // namespace moldau::cli
