#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>

#include "cli/commands.h"
#include "cli/config_file.h"
#include "cli/context.h"
#include "quorum/raft/format.h"
#include "quorum/raft/quorum_state.h"
#include "runtime/real/disk_file_system.h"

namespace moldau::cli {

namespace {

struct TakeOverOptions {
  ConfigSource source;
  bool assume_yes = false;
  bool should_cancel = false;
};

// Whether the voter set is stored in the metadata log (kraft.version=1, KIP-853). A static quorum needs no takeover:
// restarting the lost controllers on new disks is enough.
bool uses_dynamic_quorum(const std::filesystem::path& log_directory) {
  std::ifstream file(log_directory / raft::quorum_state_file_name, std::ios::binary);
  const auto state = raft::read_quorum_state(std::string(std::istreambuf_iterator<char>(file), {}));
  return state && state->data_version >= 1;
}

// Returns false and sets errno on error.
bool mark_sole_voter(const std::filesystem::path& log_directory, bool is_set) {
  const std::filesystem::path path = log_directory / state_file;
  std::ifstream current(path);
  const std::string contents(std::istreambuf_iterator<char>(current), {});
  const std::string temporary = path.string() + ".tmp";
  std::ofstream next(temporary);
  next << with_state(contents, raft::sole_voter_key, is_set ? std::optional<std::string>("") : std::nullopt);
  next.close();
  (void)std::remove((log_directory / raft::sole_voter_key.old_file).c_str());
  return next && std::rename(temporary.c_str(), path.c_str()) == 0;
}

ExitCode take_over(const Context& context, const TakeOverOptions& options) {
  const auto config = load_config(options.source);
  if (!config) return ExitCode::usage;
  const auto reject = [&context](const std::string& message, const std::string& advice) {
    print_error(context, message, advice);
    return ExitCode::failed;
  };
  const std::filesystem::path directory = config->node.logs.metadata_log_dir;
  const std::filesystem::path log_directory = directory / raft::metadata_partition_directory;
  if (!config->node.is_controller || !std::filesystem::is_directory(log_directory))
    return reject(fmt::format("no controller metadata log found in {}", directory.string()),
                  "Specify the configuration file of a controller whose disk is intact");
  runtime::real::DiskThreads threads(1);
  const auto lock = runtime::real::lock_file((directory / ".lock").string(), threads);
  if (!lock) return reject(fmt::format("a node is using {}", directory.string()), "Stop the node first");
  const auto reject_write = [&] {
    return reject(fmt::format("cannot write {}: {}", (log_directory / state_file).string(), std::strerror(errno)),
                  "Run this as the user that runs the node");
  };
  const int32_t node_id = config->node.node_id.value();
  if (options.should_cancel) {
    if (!mark_sole_voter(log_directory, false)) return reject_write();
    print(fmt::format("Controller {} will start normally.\n", node_id));
    return ExitCode::ok;
  }
  if (!uses_dynamic_quorum(log_directory))
    return reject("this cluster uses a static quorum (controller.quorum.voters)",
                  "Start the lost controllers with empty disks: nothing else is needed");
  if (!confirm(options.assume_yes,
               fmt::format("At its next startup, controller {} will become the only voter. Metadata "
                           "changes that only the other controllers had will be lost. Take over?",
                           node_id)))
    return ExitCode::failed;
  if (!mark_sole_voter(log_directory, true)) return reject_write();
  print(
      fmt::format("Controller {} will take over at its next startup. Do this on one node only. Then restart the "
                  "remaining brokers,\n"
                  "start the lost controllers with empty disks, and add each of them as a voter:\n"
                  "  moldau cluster add-voter ID\n",
                  node_id));
  return ExitCode::ok;
}

}  // namespace

void add_storage_take_over(Command storage, Context& context) {
  auto options = std::make_shared<TakeOverOptions>();
  Command command = storage.add_command("take-over",
                                        "Recover from the permanent loss of a controller majority: make this "
                                        "controller the only voter at its next startup");
  command.add_option("-c,--config FILE", options->source.file, "Node configuration file").required();
  command.add_flag("--yes", options->assume_yes, "Do not ask for confirmation");
  command.add_flag("--cancel", options->should_cancel,
                   "Cancel a pending takeover; possible only until the node's next startup");
  command.set_handler([options, &context] { return take_over(context, *options); });
}

}  // namespace moldau::cli
