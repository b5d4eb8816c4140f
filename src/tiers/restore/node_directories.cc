#include "tiers/restore/node_directories.h"

#include <algorithm>

#include "quorum/raft/format.h"
#include "quorum/raft/quorum_state.h"

namespace moldau::tiers {

using runtime::task;
using storage::log_result;

namespace {

constexpr std::string_view restore_marker_file = "moldau.restoring";

bool is_restore_marker(const runtime::DirectoryEntry& entry) { return entry.name.starts_with(restore_marker_file); }
bool is_directory_content(const runtime::DirectoryEntry& entry) {
  return entry.name != ".lock" && entry.name != "lost+found" && !is_restore_marker(entry);
}

std::string trimmed_path(std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

}  // namespace

NodeDirectories::NodeDirectories(runtime::Environment& environment, const metadata::NodeConfig& config)
    : environment_(environment), config_(config), metadata_path_(trimmed_path(config.logs.metadata_log_dir)) {
  for (const std::string& path : config.logs.log_dirs) paths_.push_back(trimmed_path(path));
  if (std::ranges::count(paths_, metadata_path_) == 0) paths_.push_back(metadata_path_);
}

task<log_result<>> NodeDirectories::check() const {
  runtime::FileSystem& files = environment_.files();
  const auto formatted = co_await files.status(fmt::format("{}/{}", metadata_path_, raft::meta_properties_file_name));
  for (const std::string& path : paths_) {
    const auto entries = co_await files.list(path);
    if (!entries && entries.error().error_number == ENOENT) continue;
    if (!entries) co_return fail(storage::Error(entries.error()));
    const auto content = std::ranges::find_if(*entries, is_directory_content);
    if (content != entries->end() && (formatted || std::ranges::none_of(*entries, is_restore_marker)))
      co_return fail(storage::Error(
          protocol::ErrorCode::invalid_config,
          fmt::format("{} is not empty: it holds {}. Move it aside, or set log.dirs to empty directories", path,
                      content->name)));
  }
  co_return log_result<>{};
}

task<log_result<>> NodeDirectories::claim() {
  runtime::FileSystem& files = environment_.files();
  for (const std::string& path : paths_) {
    MOLDAU_CO_TRY(auto opened, co_await storage::LogDirectory::open(environment_, path));
    directories_.push_back({.files = std::move(opened)});
  }
  MOLDAU_CO_CHECK(co_await check());  // again, now that no node can start
  for (const std::string& path : paths_) {
    const std::string_view note = "moldau restore has not finished here. Run it again.\n";
    MOLDAU_CO_CHECK(co_await runtime::write_file_atomically(files, fmt::format("{}/{}", path, restore_marker_file),
                                                            to_bytes(note)));
    MOLDAU_CO_TRY(const std::vector<runtime::DirectoryEntry> entries, co_await files.list(path));
    for (const runtime::DirectoryEntry& entry : entries) {
      if (!is_directory_content(entry)) continue;
      if (entry.is_directory)
        MOLDAU_CO_CHECK(co_await runtime::remove_tree(files, path + "/" + entry.name));
      else
        MOLDAU_CO_CHECK(co_await files.remove(path + "/" + entry.name));
    }
  }
  co_return log_result<>{};
}

task<log_result<>> NodeDirectories::finish(NewMetadata metadata) {
  for (Directory& directory : std::span(directories_).first(config_.is_broker ? config_.logs.log_dirs.size() : 0)) {
    MOLDAU_CO_CHECK(co_await directory.files->write_checkpoint(storage::Checkpoint::log_starts, directory.log_starts));
    MOLDAU_CO_CHECK(
        co_await directory.files->write_checkpoint(storage::Checkpoint::recovery_points, directory.log_ends));
    MOLDAU_CO_CHECK(
        co_await directory.files->write_checkpoint(storage::Checkpoint::high_watermarks, directory.log_ends));
    MOLDAU_CO_CHECK(co_await directory.files->mark_clean_shutdown(metadata.broker_epoch));
  }
  MOLDAU_CO_CHECK(co_await format(metadata));
  for (const std::string& path : paths_) {
    MOLDAU_CO_CHECK(co_await environment_.files().remove(fmt::format("{}/{}", path, restore_marker_file)));
    MOLDAU_CO_CHECK(co_await environment_.files().sync_directory(path));
  }
  co_return log_result<>{};
}

// A voter finds a metadata snapshot and no log, as if it had just fetched one. The last file is the metadata
// directory's meta.properties, which makes the restore take effect.
task<log_result<>> NodeDirectories::format(const NewMetadata& metadata) {
  raft::FormatRequest request{.cluster_id = metadata.cluster_id,
                              .node_id = config_.node_id.value(),
                              .directories = paths_,
                              .metadata_directory = metadata_path_,
                              .is_controller = false};  // it needs no bootstrap snapshot
  for (const std::string& path : paths_) request.directory_ids[path] = runtime::random_uuid(environment_);
  raft::Voter voter{.id = request.node_id, .directory_id = request.directory_ids[metadata_path_]};
  for (const auto& listener : config_.network.advertised_controller_listeners)
    voter.endpoints.push_back({listener.name, listener.host, listener.port});
  raft::Snapshot snapshot{metadata.timestamp_ms};
  if (metadata.is_sole_voter) snapshot = {metadata.timestamp_ms, 1, std::vector{std::move(voter)}};
  for (const metadata::MetadataRecord& record : metadata.records)
    snapshot.records.push_back(metadata::encode_record(record));
  const raft::SnapshotId id{metadata.end_offset, LeaderEpoch(1)};
  const auto in_log = [](std::string_view name) {
    return fmt::format("{}/{}", raft::metadata_partition_directory, name);
  };
  std::vector<raft::FileToWrite> files{
      {metadata_path_, in_log(raft::snapshot_file_name(id)), raft::write_snapshot(snapshot, id, metadata.timestamp_ms)},
      {metadata_path_, in_log(raft::quorum_state_file_name),
       to_bytes(raft::write_quorum_state({.leader_epoch = id.epoch.value()}))}};
  if (metadata.records.empty()) files.clear();
  std::ranges::move(raft::make_format_files(request), std::back_inserter(files));
  for (raft::FileToWrite& file : files) {
    const std::string path = file.directory + "/" + file.path;
    MOLDAU_CO_CHECK(co_await runtime::make_directories(environment_.files(), path.substr(0, path.rfind('/'))));
    MOLDAU_CO_CHECK(co_await runtime::write_file_atomically(environment_.files(), path, std::move(file.content)));
  }
  co_return log_result<>{};
}

}  // namespace moldau::tiers
