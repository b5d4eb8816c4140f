#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>

#include "cli/commands.h"
#include "cli/config_file.h"
#include "cli/context.h"
#include "quorum/raft/format.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

raft::DirectoryContents inspect_directory(const std::string& directory) {
  raft::DirectoryContents contents;
  contents.directory = directory;
  std::ifstream file(std::filesystem::path(directory) / raft::meta_properties_file_name, std::ios::binary);
  if (file) contents.meta_properties = std::string(std::istreambuf_iterator<char>(file), {});
  return contents;
}

std::vector<raft::DirectoryContents> directories_of(const metadata::LogDirsConfig& logs) {
  std::vector<std::string> paths = logs.log_dirs;
  if (std::ranges::find(paths, logs.metadata_log_dir) == paths.end()) paths.push_back(logs.metadata_log_dir);
  std::vector<raft::DirectoryContents> contents;
  for (const std::string& path : paths) contents.push_back(inspect_directory(path));
  return contents;
}

ExitCode show_storage_info(const Context& context, const ConfigSource& source) {
  const auto config = load_config(source);
  if (!config) return ExitCode::usage;
  const std::vector<raft::DirectoryContents> contents = directories_of(config->node.logs);
  const int32_t node_id = config->node.node_id.value();
  const auto state = raft::classify_directories(contents, node_id, std::nullopt);
  if (!state) {
    print_error(context, state.error(), "");
    return ExitCode::failed;
  }
  tooling::Table table({{"DIRECTORY"}, {"CLUSTER"}, {"DIRECTORY ID"}});
  boost::json::array json;
  for (const raft::DirectoryContents& entry : contents) {
    const auto id = state->directory_ids.find(entry.directory);
    const std::string id_text = id == state->directory_ids.end() ? "-" : id->second.to_string();
    table.add({entry.directory, entry.meta_properties ? state->cluster_id : "not formatted", id_text});
    json.push_back(boost::json::object{
        {"directory", entry.directory}, {"formatted", entry.meta_properties.has_value()}, {"directory_id", id_text}});
  }
  if (context.is_json)
    print_json(
        boost::json::object{{"node_id", node_id}, {"cluster_id", state->cluster_id}, {"directories", std::move(json)}});
  else
    print(table.to_string());
  return state->to_format.empty() ? ExitCode::ok : ExitCode::failed;
}

}  // namespace

void add_storage_info(Command storage, Context& context) {
  auto source = std::make_shared<ConfigSource>();
  Command command =
      storage.add_command("info", "Show which log directories are formatted; exit code 1 if any is unformatted");
  command.add_option("-c,--config FILE", source->file, "Node configuration file").required();
  command.set_handler([source, &context] { return show_storage_info(context, *source); });
}

}  // namespace moldau::cli
