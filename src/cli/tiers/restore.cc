#include <fmt/format.h>

#include <memory>

#include "base/log.h"
#include "base/text.h"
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
#include "tiers/restore/topic_restore.h"

namespace moldau::cli {

namespace {

struct RestoreArguments {
  std::string from;
  ConfigSource config;
  std::string quiet_time = "10s";
  std::string at;
  std::string brokers;
  int32_t first_voter = -1;
  std::string topic;
  std::string new_name;
  std::vector<std::string> users;
  tiers::RestoreOptions options;
};

// The restored node reads its remote segments from the store in its file, so that must be the one that is restored.
result<void, std::string> check_restored_store(const RestoreArguments& arguments,
                                               const metadata::RemoteStoreConfig& store) {
  if (arguments.from.empty()) return {};
  MOLDAU_TRY(const metadata::RemoteStoreConfig from, metadata::parse_store_location(arguments.from));
  const auto path_of = [](const metadata::RemoteStoreConfig& config) {
    return config.directory.empty() ? config.prefix : fmt::format("{}/{}", config.directory, config.prefix);
  };
  if (from.bucket == store.bucket && path_of(from) == path_of(store)) return {};
  return fail(fmt::format("--from is not the store in {0}: set moldau.remote.store in {0} to the same value",
                          arguments.config.file));
}

result<void, std::string> check_restore_arguments(RestoreArguments& arguments, const StoreConfig& config) {
  MOLDAU_CHECK(check_restored_store(arguments, *config.tiering.store));
  for (const std::string_view part : parts_of(arguments.brokers, ',')) {
    const auto id = parse_number<int32_t>(part, 0);
    if (!id) return fail(fmt::format("invalid --brokers '{}': use node ids, such as 1,2,3", arguments.brokers));
    arguments.options.brokers.insert(*id);
  }
  if (arguments.first_voter >= 0) arguments.options.first_voter = arguments.first_voter;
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

void show_restore_progress(const Context& context, Progress& progress, tiers::CommonRestoreOptions& options) {
  constexpr double line_interval_seconds = 10;
  options.on_stage = [&](std::string_view stage) {
    progress.clear();
    if (!context.is_json) fmt::print(stderr, "{}\n", stage);
  };
  options.on_progress = [&progress, on_stage = options.on_stage,
                         next_line_seconds = line_interval_seconds](const tiers::RestoreProgress& done) mutable {
    if (progress.is_due()) progress.show(restore_progress_bar(done));
    if (is_error_terminal() || progress.elapsed_seconds() < next_line_seconds) return;
    next_line_seconds = progress.elapsed_seconds() + line_interval_seconds;
    on_stage(restore_progress_bar(done));
  };
}

ExitCode restore_exit_code(const tiers::RestoreReport& report) {
  using Outcome = tiers::RestoreReport::Outcome;
  return report.outcome == Outcome::stopped_by_losses        ? ExitCode::corrupt
         : report.outcome == Outcome::stopped_by_differences ? ExitCode::failed
                                                             : ExitCode::ok;
}

task<void> restore_and_report(const Context& context, const RestoreArguments& arguments, const StoreConfig& config,
                              const ClientProperties& properties, runtime::Environment& environment,
                              ExitCode& exit_code) {
  tiers::RestoreOptions options = arguments.options;
  auto security = co_await properties.load_security(environment);
  if (!security) {
    exit_code = fail_with(context, security.error());
    co_return;
  }
  options.connection.security = *std::move(security);
  Progress progress(!context.is_json);
  show_restore_progress(context, progress, options.common);
  const auto report = co_await tiers::restore_cluster(
      environment, objects::open_store(environment, *config.tiering.store), config.node, options);
  progress.clear();
  if (!report) {
    print_error(context, report.error().message,
                "Nothing was restored. Once the cause is fixed, run the command again");
    if (report.error().code == protocol::ErrorCode::corrupt_message) exit_code = ExitCode::corrupt;
    co_return;
  }
  print_restore_report(context, *report, options, arguments.config.file);
  exit_code = restore_exit_code(*report);
}

task<ExitCode> restore_topic_and_report(const Context& context, tiers::TopicRestoreOptions options,
                                        client::Cluster& cluster, objects::StorePtr store) {
  Progress progress(!context.is_json);
  show_restore_progress(context, progress, options.common);
  if (!options.common.is_dry_run) announce_profile(context);
  auto report = co_await tiers::restore_topic(cluster, std::move(store), options);
  progress.clear();
  if (!report) {
    if (report.error().advice.empty())
      report.error().advice = "Once the cause is fixed, run the command again. It continues a topic that it has begun";
    const ExitCode exit_code = fail_with(context, report.error());
    co_return report.error().code == protocol::ErrorCode::corrupt_message ? ExitCode::corrupt : exit_code;
  }
  print_topic_restore_report(context, *report, options);
  co_return restore_exit_code(*report);
}

ExitCode run_topic_restore(const Context& context, const RestoreArguments& arguments) {
  const tiers::RestoreOptions& options = arguments.options;
  if (options.is_read_only || options.is_forced || options.is_optional || !arguments.users.empty() ||
      !arguments.brokers.empty() || arguments.first_voter >= 0)
    return fail_with(context,
                     {.message = "with --topic, only --from, -c, --at, --as, --dry-run and --accept-losses apply"});
  const tiers::TopicRestoreOptions topic{options.common, arguments.topic,
                                         arguments.new_name.empty() ? arguments.topic : arguments.new_name};
  return run_with_store(context, {arguments.from, arguments.config},
                        [&](client::Cluster& cluster, objects::StorePtr store) {
                          return restore_topic_and_report(context, topic, cluster, std::move(store));
                        });
}

ExitCode run_restore(const Context& context, RestoreArguments& arguments) {
  const auto at_ms = parse_point_time(arguments.at);
  if (!at_ms) return fail_with(context, {.message = at_ms.error()});
  arguments.options.common.at_ms = *at_ms;
  if (!arguments.topic.empty()) return run_topic_restore(context, arguments);
  if (arguments.config.file.empty() || !arguments.new_name.empty())
    return fail_with(context, {.message = arguments.new_name.empty() ? "nothing to restore" : "--as needs --topic",
                               .advice = "Use -c FILE for a node of a lost cluster, or --topic NAME for one topic"});
  const auto config =
      load_store_config(context, arguments.config, "The restored node needs it too: set moldau.remote.store");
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
  Command command = app.add_command("restore", "Restore a node of a lost cluster, or one topic, from the backup");
  command.add_option("-c,--config FILE", arguments->config.file,
                     "Configuration file of the new node, which names the store");
  command.add_option("--from STORE", arguments->from, "The store: s3://BUCKET/PREFIX/ or a directory");
  command.add_option(
      "--at TIME", arguments->at,
      "Use the newest restore point that is not later than this time, or this age (default: the newest)");
  command.add_option("--topic NAME", arguments->topic, "Restore only this topic, into the running cluster");
  command.add_option("--as NAME", arguments->new_name, "Give that topic another name");
  command.add_flag("--dry-run", arguments->options.common.is_dry_run, "Check the backup and show what would come back");
  command.add_flag("--accept-losses", arguments->options.common.accepts_losses,
                   "Go on although the point is incomplete, or objects are missing or damaged");
  command.add_flag("--accept-differences", arguments->options.accepts_differences,
                   "Go on although the cluster will behave differently");
  command.add_option(
      "--brokers IDS", arguments->brokers,
      "The brokers that get replicas, as 1,2,3 (default: the former ones, or this node if it stands alone)");
  command.add_option("--first-voter ID", arguments->first_voter, "The controller that a dynamic quorum starts with");
  command.add_flag("--if-needed", arguments->options.is_optional,
                   "Do nothing if the node has data, or if the restored cluster is already running");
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
