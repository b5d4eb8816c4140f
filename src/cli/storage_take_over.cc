#include <fmt/format.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>

#include "cli/commands.h"
#include "cli/config_file.h"
#include "cli/context.h"
#include "raft/format.h"
#include "raft/quorum_state.h"
#include "runtime/real/disk_file_system.h"

namespace moldau::cli {

namespace {

struct TakeOverOptions {
  ConfigSource source;
  bool is_sure = false;
  bool cancels = false;
};

// Whether the metadata names the voters (kraft.version=1). Otherwise the configuration does, and new disks are enough.
bool names_voters(const std::filesystem::path& log) {
  std::ifstream file(log / raft::quorum_state_file_name, std::ios::binary);
  const auto state = raft::read_quorum_state(std::string(std::istreambuf_iterator<char>(file), {}));
  return state && state->data_version >= 1;
}

ExitCode take_over(const Context& context, const TakeOverOptions& options) {
  const auto config = load_config(options.source);
  if (!config) return ExitCode::usage;
  const auto refuse = [&context](const std::string& message, const std::string& advice) {
    complain(context, message, advice);
    return ExitCode::failed;
  };
  const std::filesystem::path directory = config->node.logs.metadata_log_dir;
  const std::filesystem::path log = directory / raft::metadata_partition_directory;
  if (!config->node.is_controller || !std::filesystem::is_directory(log))
    return refuse(fmt::format("there is no metadata log of a controller in {}", directory.string()),
                  "Name the configuration of a controller that still has its disk");
  const auto lock = runtime::real::lock_file((directory / ".lock").string());
  if (!lock) return refuse(fmt::format("a node is using {}", directory.string()), "Stop it first");
  const std::filesystem::path request = log / raft::sole_voter_file_name;
  const int32_t node = config->node.node_id.value();
  if (options.cancels) {
    std::filesystem::remove(request);
    print(fmt::format("Controller {} starts as usual.\n", node));
    return ExitCode::ok;
  }
  if (!names_voters(log))
    return refuse("the voters of this cluster stand in controller.quorum.voters",
                  "Start the lost controllers with empty disks: nothing else is needed");
  if (!confirm(options.is_sure, fmt::format("From its next start, controller {} decides without the others. Changes of "
                                            "the metadata that only they had are lost. Take over?",
                                            node)))
    return ExitCode::failed;
  if (!std::ofstream(request))
    return refuse(fmt::format("cannot write {}: {}", request.string(), std::strerror(errno)),
                  "Run this as the user of the node");
  print(fmt::format(
      "Controller {} takes over at its next start. Do this on one node only. Then restart the brokers that are left,\n"
      "start the lost controllers with empty disks, and let each of them vote:\n"
      "  moldau cluster add-voter ID\n",
      node));
  return ExitCode::ok;
}

}  // namespace

void add_storage_take_over(Command storage, Context& context) {
  auto options = std::make_shared<TakeOverOptions>();
  Command command = storage.add_command(
      "take-over", "When most controllers are lost for good: let this one go on alone, from its next start");
  command.add_option("-c,--config", options->source.file, "Configuration file of the node").required();
  command.add_flag("--yes", options->is_sure, "Do not ask");
  command.add_flag("--cancel", options->cancels, "Take it back, if the node has not been started since");
  command.runs([options, &context] { return take_over(context, *options); });
}

}  // namespace moldau::cli
