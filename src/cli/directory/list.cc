#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/log_directories.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

boost::json::object json_of(const client::LogDirectoryMetadata& directory) {
  boost::json::array partitions;
  for (const auto& replica : directory.replicas)
    partitions.push_back(boost::json::object{{"topic", replica.topic},
                                             {"partition", replica.partition},
                                             {"size_bytes", replica.size_bytes},
                                             {"moving_here", replica.is_future},
                                             {"lag", replica.lag}});
  return {{"directory", directory.path},
          {"offline", directory.error != protocol::ErrorCode::none},
          {"hung", directory.is_hung},
          {"cordoned", directory.is_cordoned},
          {"total_bytes", directory.total_bytes},
          {"free_bytes", directory.usable_bytes},
          {"partitions", std::move(partitions)}};
}

std::vector<std::string> row_of(const client::LogDirectoryMetadata& directory) {
  if (directory.error != protocol::ErrorCode::none)
    return {directory.path, directory.is_hung ? "hung" : "offline", "-", "-", "-", "-"};
  int64_t size_bytes = 0;
  int64_t future_replica_count = 0;
  for (const auto& replica : directory.replicas) {
    size_bytes += replica.size_bytes;
    future_replica_count += replica.is_future ? 1 : 0;
  }
  const auto size = [](int64_t bytes) { return bytes < 0 ? "-" : format_size(static_cast<uint64_t>(bytes)); };
  return {directory.path,
          directory.is_cordoned ? "cordoned" : "online",
          format_count(static_cast<int64_t>(directory.replicas.size()) - future_replica_count),
          format_count(future_replica_count),
          size(size_bytes),
          size(directory.usable_bytes)};
}

task<ExitCode> list_directories(const Context& context, client::Cluster& cluster) {
  const auto directories = co_await client::describe_log_dirs(cluster);
  if (!directories) co_return fail_with(context, directories.error());
  if (context.is_json) {
    boost::json::array json;
    for (const auto& directory : *directories) json.push_back(json_of(directory));
    print_json(json);
    co_return ExitCode::ok;
  }
  using Align = tooling::Table::Align;
  tooling::Table table({{"DIRECTORY"},
                        {"STATE"},
                        {"PARTITIONS", Align::right},
                        {"FUTURE REPLICAS", Align::right},
                        {"SIZE", Align::right},
                        {"FREE", Align::right}});
  for (const auto& directory : *directories) table.add(row_of(directory));
  print(table.to_string());
  tooling::Table moves({{"PARTITION"}, {"MOVING TO"}, {"RECORDS LEFT", Align::right}});
  for (const auto& directory : *directories)
    for (const auto& replica : directory.replicas)
      if (replica.is_future)
        moves.add({fmt::format("{}-{}", replica.topic, replica.partition), directory.path, format_count(replica.lag)});
  if (!moves.is_empty()) print("\n" + moves.to_string());
  co_return ExitCode::ok;
}

}  // namespace

void add_directory_list(Command directory, Context& context) {
  Command command =
      directory.add_command("list", "List log directories, their partitions and size, and moves in progress");
  command.set_handler([&context] {
    return run_with_cluster(context, [&](client::Cluster& cluster) { return list_directories(context, cluster); });
  });
}

}  // namespace moldau::cli
