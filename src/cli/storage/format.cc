#include "quorum/raft/format.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "base/log.h"
#include "cli/commands.h"
#include "cli/config_file.h"
#include "cli/context.h"
#include "cli/storage/format_storage.h"
#include "runtime/real/environment.h"

namespace moldau::cli {

namespace {

using runtime::task;

struct FormatArguments {
  ConfigSource config;
  StorageOptions storage;
  bool ignore_formatted = false;
};

using FormatResult = result<std::vector<std::string>, std::string>;  // the directories that were formatted

// Returns the first directory that is already formatted, or an empty string if there is none.
std::string first_formatted_directory(const replicas::DirectorySet& directories) {
  const std::vector<std::string>& to_format = directories.new_directories();
  const auto is_formatted = [&](const replicas::LogDir& directory) {
    return !directory.is_offline() && std::ranges::find(to_format, directory.path()) == to_format.end();
  };
  for (const auto& directory : directories.directories())
    if (is_formatted(*directory)) return directory->path();
  return is_formatted(directories.metadata_directory()) ? directories.metadata_directory().path() : "";
}

task<FormatResult> format_new_directories(runtime::Environment& environment, const metadata::NodeConfig& config,
                                          const replicas::StorageFormat& format, bool ignore_formatted) {
  MOLDAU_CO_TRY(const auto directories, co_await replicas::DirectorySet::open(environment, config, format));
  if (const std::string existing = first_formatted_directory(*directories); !existing.empty() && !ignore_formatted) {
    co_await directories->roll_back();
    co_return fail(fmt::format("{} is already formatted: add --ignore-formatted to format only the others", existing));
  }
  std::vector<std::string> formatted = directories->new_directories();
  MOLDAU_CO_CHECK(co_await directories->format());
  co_return formatted;
}

task<void> format_into(FormatResult& formatted, runtime::Environment& environment, const metadata::NodeConfig& config,
                       const replicas::StorageFormat& storage_format, bool ignore_formatted) {
  formatted = co_await format_new_directories(environment, config, storage_format, ignore_formatted);
}

void report_formatted(const Context& context, const std::string& cluster_id,
                      const std::vector<std::string>& formatted) {
  if (context.is_json)
    print_json(boost::json::object{{"cluster_id", cluster_id},
                                   {"formatted", boost::json::array(formatted.begin(), formatted.end())}});
  else if (formatted.empty())
    print("All log directories are already formatted.\n");
  else
    print(fmt::format("Formatted {} for cluster {}.\n", fmt::join(formatted, ", "), cluster_id));
}

ExitCode run_format(const Context& context, const FormatArguments& arguments) {
  const auto config = load_config(arguments.config);
  if (!config) return ExitCode::usage;
  const auto storage_format = storage_format_of(arguments.storage, *config);
  if (!storage_format) {
    print_error(context, storage_format.error(), "");
    return ExitCode::usage;
  }
  set_log_level(LogLevel::error);  // avoids duplicates: the command prints its own summary
  const FormatResult formatted = format_storage(config->node, *storage_format, arguments.ignore_formatted);
  if (!formatted) {
    print_error(context, formatted.error(), "");
    return ExitCode::failed;
  }
  report_formatted(context, arguments.storage.cluster_id, *formatted);
  return ExitCode::ok;
}

}  // namespace

FormatResult format_storage(const metadata::NodeConfig& config, const replicas::StorageFormat& format,
                            bool ignore_formatted) {
  FormatResult formatted;
  const auto environment = runtime::make_real_environment({.is_private = raft::may_hold_secrets});
  environment->run([&] { return format_into(formatted, *environment, config, format, ignore_formatted); });
  return formatted;
}

void add_storage_format(Command storage, Context& context) {
  auto arguments = std::make_shared<FormatArguments>();
  StorageOptions& options = arguments->storage;
  Command command =
      storage.add_command("format", "Format log directories; takes the same options as kafka-storage format");
  command.add_option("-t,--cluster-id ID", options.cluster_id, "Cluster id; must be the same on all nodes").required();
  command.add_option("-c,--config FILE", arguments->config.file, "Node configuration file").required();
  command.add_option("-r,--release-version RELEASE", options.release,
                     "Kafka release that determines the initial feature levels, from 3.3 to 4.4 (default: 4.4, limited "
                     "to what Moldau supports in multi-node clusters)");
  command.add_option("-f,--feature NAME=LEVEL", options.features, "Initial feature level, NAME=LEVEL; may be repeated");
  command.add_flag("-s,--standalone", options.is_standalone, "This node is the only controller of a new cluster");
  command.add_flag("-N,--no-initial-controllers", options.has_no_initial_controllers,
                   "The node joins an existing cluster");
  command.add_option("-I,--initial-controllers LIST", options.initial_controllers,
                     "The controllers of a new cluster, as ID@HOST:PORT:DIRECTORY_ID[,...]");
  command.add_flag("-g,--ignore-formatted", arguments->ignore_formatted, "Skip directories that are already formatted");
  command.add_option("-S,--add-scram CREDENTIAL", options.scram_users,
                     "Initial SCRAM credential, as 'SCRAM-SHA-512=[name=NAME,password=PASSWORD]'; may be repeated");
  command.set_handler([arguments, &context] { return run_format(context, *arguments); });
}

}  // namespace moldau::cli
