#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/log_directories.h"

namespace moldau::cli {

namespace {

constexpr int64_t poll_interval_ms = 500;

struct DirectoryMoveOptions {
  std::string topic;
  int32_t partition = 0;
  std::string target;
  bool should_wait = false;
};

struct DirectoryMoveStatus {
  std::string directory;              // log directory that holds the current log
  std::optional<int64_t> offset_lag;  // future log's lag; null if no move is in progress
};

DirectoryMoveStatus directory_move_status(const std::vector<client::LogDirectoryMetadata>& directories,
                                          const DirectoryMoveOptions& options) {
  DirectoryMoveStatus status;
  for (const auto& directory : directories)
    for (const auto& replica : directory.replicas) {
      if (replica.topic != options.topic || replica.partition != options.partition) continue;
      if (replica.is_future)
        status.offset_lag = replica.lag;
      else
        status.directory = directory.path;
    }
  return status;
}

task<ExitCode> wait_for_directory_move(const Context& context, const DirectoryMoveOptions& options,
                                       client::Cluster& cluster) {
  while (true) {
    const auto directories = co_await client::describe_log_dirs(cluster);
    if (!directories) co_return fail_with(context, directories.error());
    const DirectoryMoveStatus status = directory_move_status(*directories, options);
    if (!status.offset_lag && status.directory == options.target) co_return ExitCode::ok;
    if (!status.offset_lag) {
      print_error(
          context,
          fmt::format("the move of {}-{} was cancelled; the partition is in {}", options.topic, options.partition,
                      status.directory),
          "Another command may have moved the partition elsewhere. If not, check the broker's log for the reason.");
      co_return ExitCode::failed;
    }
    if (!context.is_json && is_error_terminal())
      fmt::print(stderr, "\r{} records left \033[K", format_count(*status.offset_lag));
    co_await runtime::sleep_ms(poll_interval_ms);
  }
}

task<ExitCode> move_to_directory(const Context& context, const DirectoryMoveOptions& options,
                                 client::Cluster& cluster) {
  const auto started = co_await client::move_replica(cluster, options.topic, options.partition, options.target);
  if (!started) co_return fail_with(context, started.error());
  if (options.should_wait) {
    if (const ExitCode exit_code = co_await wait_for_directory_move(context, options, cluster);
        exit_code != ExitCode::ok)
      co_return exit_code;
    if (!context.is_json && is_error_terminal()) fmt::print(stderr, "\r\033[K");
  }
  if (context.is_json)
    print_json(boost::json::object{{"topic", options.topic},
                                   {"partition", options.partition},
                                   {"directory", options.target},
                                   {"finished", options.should_wait}});
  else
    print(fmt::format("{} {}-{} to {}.\n", options.should_wait ? "Moved" : "Moving", options.topic, options.partition,
                      options.target));
  co_return ExitCode::ok;
}

}  // namespace

void add_directory_move(Command directory, Context& context) {
  auto options = std::make_shared<DirectoryMoveOptions>();
  Command command = directory.add_command("move", "Move a partition to another log directory of its node");
  command.add_option("topic", options->topic, "The topic").required();
  command.add_option("partition", options->partition, "The partition").required().non_negative();
  command.add_option("to DIRECTORY", options->target, "Target directory, as written in log.dirs").required();
  command.add_flag("--wait", options->should_wait, "Wait until the move is complete");
  command.set_handler([options, &context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return move_to_directory(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
