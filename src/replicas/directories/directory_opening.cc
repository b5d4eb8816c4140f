// Opens a node's log directories: determines which are usable, verifies that they belong to this node, and formats new
// ones.
#include <cerrno>
#include <ranges>
#include <utility>

#include "base/log.h"
#include "metadata/finalized_levels.h"
#include "quorum/raft/format.h"
#include "replicas/directories/directory_set.h"

namespace moldau::replicas {

using runtime::task;
using Outcome = result<void, std::string>;

// A disk I/O error takes only that directory offline. A directory locked by another process is a configuration error.
task<storage::log_result<std::unique_ptr<LogDir>>> DirectorySet::open_directory(const std::string& path,
                                                                                bool may_be_offline) {
  auto directory = std::make_unique<LogDir>();
  const storage::DirectoryHealthPtr& health = disks_->health_of(path);
  co_await track_created_path(path, path + "/.lock");
  auto opened = (co_await startup_step(path, storage::LogDirectory::open(environment_, health)))
                    .value_or(fail(health->offline_error()));
  if (!opened && !health->is_given_up() &&
      (!may_be_offline || opened.error().io_error_number == 0 || opened.error().is_resource_exhausted))
    co_return fail(std::move(opened.error()));
  directory->files =
      opened ? std::move(*opened) : storage::LogDirectory::offline(environment_, health, opened.error().message);
  for (const storage::DiscoveredPartition& found : directory->files->discovered_partitions()) {
    directory->unopened.with([&found](auto& names) { names.emplace(found.name, false); });
    const auto& [topic, partition, kind] = found.partition;
    if (kind == storage::PartitionDirectoryKind::future)
      directory->future_log_names[storage::partition_directory_name(topic, partition)] = found.name;
    if (kind == storage::PartitionDirectoryKind::future || kind == storage::PartitionDirectoryKind::live)
      ++directory->partition_count;
  }
  co_return directory;
}

namespace {

// Rejects two paths to the same directory, which the rest of the code would treat as separate directories.
task<Outcome> reject_duplicate_paths(runtime::FileSystem& files, const std::vector<std::string>& paths,
                                     const std::string& metadata_path) {
  std::map<std::string, std::string> paths_by_identity;  // file identity -> configured path
  for (const std::string& configured_path : paths) {
    const std::string path = without_trailing_slash(configured_path);
    const auto identity = co_await files.identity(path);
    if (!identity) continue;  // opening the directory will report the error
    const auto [first, is_new] = paths_by_identity.emplace(*identity, path);
    if (!is_new && first->second == path)
      co_return fail(fmt::format("log.dirs lists {} twice: remove the duplicate", path));
    if (!is_new)
      co_return fail(fmt::format("log.dirs lists the same directory twice, as {} and as {}: remove the duplicate",
                                 first->second, path));
  }
  const auto identity = co_await files.identity(metadata_path);
  if (!identity) co_return Outcome{};
  const auto duplicate = paths_by_identity.find(*identity);
  if (duplicate != paths_by_identity.end() && duplicate->second != metadata_path)
    co_return fail(
        fmt::format("metadata.log.dir: {} is the directory that log.dirs lists as {}: set metadata.log.dir={}",
                    metadata_path, duplicate->second, duplicate->second));
  co_return Outcome{};
}

std::string_view advice_for_errno(int error_number) {
  switch (error_number) {
    case ENOSPC:
    case EDQUOT:
      return ": free up space on that disk";
    case EMFILE:
    case ENFILE:
      return ": raise the open file limit (`ulimit -n`)";
    case EROFS:
      return ": remount that disk read-write, add it to ReadWritePaths= of the systemd service, or remove the "
             "directory from the configuration";
    case EACCES:
    case EPERM:
      return ": make the user that runs the node its owner, with chown -R";
    case ENOTDIR:
    case EEXIST:
      return ": specify a directory, not a file";
    case EIO:
      return ": repair that disk, or remove the directory from the configuration";
    default:
      return "";
  }
}

std::unexpected<std::string> startup_error(std::string_view key, const storage::Error& error) {
  return fail(fmt::format("{}: {}{}", key, error.message, advice_for_errno(error.io_error_number)));
}

}  // namespace

task<Outcome> DirectorySet::open_all() {
  const std::vector<std::string>& paths = config_.logs.log_dirs;
  const std::string metadata_path = without_trailing_slash(config_.logs.metadata_log_dir);
  std::vector<std::string> responsive_paths;
  std::vector<bool> existing;
  for (const std::string& path : paths) {
    const auto status = co_await startup_step(path, environment_.files().status(without_trailing_slash(path)));
    if (status) responsive_paths.push_back(path);
    existing.push_back(!status || status->has_value());
  }
  MOLDAU_CO_CHECK(co_await reject_duplicate_paths(environment_.files(), responsive_paths, metadata_path));
  MOLDAU_CO_CHECK(co_await preflight_check());
  directories_.resize(paths.size());
  // Open existing directories first, starting with the metadata directory. That way no directory is created if the
  // metadata directory is unusable or another process holds a lock.
  if (co_await environment_.files().status(metadata_path)) MOLDAU_CO_CHECK(co_await open_metadata_directory());
  for (const bool exists : {true, false}) {
    for (size_t i = 0; i < paths.size(); ++i) {
      const std::string path = without_trailing_slash(paths[i]);
      if (directories_[i] || existing[i] != exists) continue;
      const bool may_be_offline = path != metadata_path && paths.size() > 1;
      auto opened = co_await open_directory(path, may_be_offline);
      if (!opened) co_return startup_error("log.dirs", opened.error());
      directories_[i] = std::move(*opened);
    }
  }
  if (all_offline())
    co_return fail(
        fmt::format("log.dirs: no log directory is usable; the last one is {}", directories_.back()->path()));
  if (metadata_directory_ == nullptr) metadata_directory_ = find(metadata_path);
  if (metadata_directory_ == nullptr) MOLDAU_CO_CHECK(co_await open_metadata_directory());
  co_return Outcome{};
}

// Opens metadata.log.dir: as an entry of log.dirs if it is listed there, and as a separate directory otherwise.
task<Outcome> DirectorySet::open_metadata_directory() {
  const std::string path = without_trailing_slash(config_.logs.metadata_log_dir);
  const std::vector<std::string>& paths = config_.logs.log_dirs;
  const auto position = std::ranges::find(paths, path, without_trailing_slash);
  auto opened = co_await open_directory(path, false);
  if (!opened) co_return startup_error(position == paths.end() ? "metadata.log.dir" : "log.dirs", opened.error());
  metadata_directory_ = opened->get();
  (position == paths.end() ? dedicated_metadata_dir_ : directories_[static_cast<size_t>(position - paths.begin())]) =
      std::move(*opened);
  co_return Outcome{};
}

std::vector<LogDir*> DirectorySet::online_directories() const {
  std::vector<LogDir*> online;
  for (const auto& directory : directories_)
    if (!directory->is_offline()) online.push_back(directory.get());
  if (dedicated_metadata_dir_) online.push_back(dedicated_metadata_dir_.get());
  return online;
}

namespace {

task<result<raft::DirectoryContents, std::string>> inspect_directory(runtime::FileSystem& files, std::string path) {
  raft::DirectoryContents found;
  found.directory = path;
  const auto meta_properties =
      co_await runtime::read_file(files, path + "/" + std::string(raft::meta_properties_file_name));
  if (meta_properties)
    found.meta_properties = std::string(as_text(*meta_properties));
  else if (meta_properties.error().error_number != ENOENT)
    co_return fail(meta_properties.error().message());
  const auto entries = co_await files.list(path);
  if (!entries && entries.error().error_number == ENOENT) co_return found;
  if (!entries) co_return fail(entries.error().message());
  for (const runtime::DirectoryEntry& entry : *entries)
    if (entry.name != ".lock") found.entries.push_back(entry.name);
  const auto metadata_log = co_await files.list(path + "/" + std::string(raft::metadata_partition_directory));
  if (metadata_log)
    found.has_metadata_log =
        std::ranges::any_of(*metadata_log, [](const auto& file) { return file.name.ends_with(".log"); });
  co_return found;
}

raft::Voter standalone_voter(runtime::Environment& environment, const metadata::NodeConfig& config) {
  raft::Voter voter{.id = config.node_id.value(), .directory_id = runtime::random_uuid(environment), .endpoints = {}};
  for (const auto& listener : config.network.controller_listeners)
    voter.endpoints.push_back({listener.name, listener.host.empty() ? "localhost" : listener.host, listener.port});
  return voter;
}

raft::FormatRequest format_request(runtime::Environment& environment, const metadata::NodeConfig& config,
                                   const StorageFormat& format, const raft::DirectoriesState& state) {
  raft::FormatRequest request;
  request.cluster_id = !state.cluster_id.empty()        ? state.cluster_id
                       : !format.new_cluster_id.empty() ? format.new_cluster_id
                                                        : runtime::random_uuid(environment).to_string();
  request.node_id = config.node_id.value();
  request.directories = state.to_format;
  request.metadata_directory = without_trailing_slash(config.logs.metadata_log_dir);
  request.directory_ids = state.directory_ids;
  if (format.voters)
    request.voters = *format.voters;
  else if (config.is_controller)
    request.voters = {standalone_voter(environment, config)};
  const auto self = std::ranges::find(request.voters, request.node_id, &raft::Voter::id);
  for (const std::string& path : request.directories) {
    // The other voters identify this voter by its metadata directory id (KIP-853).
    const bool has_voter_directory_id = path == request.metadata_directory && self != request.voters.end();
    request.directory_ids[path] = has_voter_directory_id ? self->directory_id : runtime::random_uuid(environment);
  }
  request.is_controller = config.is_controller;
  request.kraft_version = format.kraft_version;
  request.has_static_peers = config.is_controller && format.kraft_version == 0 && config.quorum.voters.size() > 1;
  for (const metadata::MetadataRecord& record : format.bootstrap)
    request.bootstrap_records.push_back(metadata::encode_record(record));
  const metadata::FeatureLevels levels = metadata::finalized_by(format.bootstrap);
  const int16_t* level = levels.find(metadata::metadata_version_feature);
  MOLDAU_ASSERT(level != nullptr);
  request.has_bootstrap_file = metadata::find_metadata_version(*level)->has_bootstrap_file();
  request.now_ms = environment.wall_clock_ms();
  return request;
}

// Whether this controller joins a quorum that is known to belong to the same cluster as its formatted directories.
bool joins_own_cluster(const metadata::NodeConfig& config, const StorageFormat& format,
                       const raft::DirectoriesState& state) {
  const bool is_standalone = !format.voters || format.voters->size() == 1;
  return config.is_in_cluster() && !is_standalone &&
         format.cluster_id.value_or(format.new_cluster_id) == state.cluster_id;
}

// Before Kafka 3.7, log directories had no directory id. As later Kafka versions do, generate the missing ids at
// startup (KIP-858).
void add_missing_directory_ids(runtime::Environment& environment, const metadata::NodeConfig& config,
                               const std::vector<raft::DirectoryContents>& found, raft::DirectoriesState& state,
                               std::vector<raft::FileToWrite>& to_write) {
  for (const raft::DirectoryContents& entry : found) {
    if (!entry.meta_properties || state.directory_ids.contains(entry.directory)) continue;
    const Uuid id = runtime::random_uuid(environment);
    state.directory_ids[entry.directory] = id;
    const raft::MetaProperties properties{1, state.cluster_id, config.node_id.value(), id};
    to_write.push_back({entry.directory, std::string(raft::meta_properties_file_name),
                        to_bytes(raft::write_meta_properties(properties, ""))});
  }
}

}  // namespace

// Detects fatal startup errors before any directory is created or locked.
task<Outcome> DirectorySet::preflight_check() {
  runtime::FileSystem& files = environment_.files();
  const std::string metadata_path = without_trailing_slash(config_.logs.metadata_log_dir);
  std::vector<std::string> paths;
  for (const std::string& configured_path : config_.logs.log_dirs)
    paths.push_back(without_trailing_slash(configured_path));
  if (std::ranges::find(paths, metadata_path) == paths.end()) paths.push_back(metadata_path);
  std::vector<raft::DirectoryContents> found;
  for (const std::string& path : paths) {
    auto entry = co_await startup_step(path, inspect_directory(files, path));
    if (entry && *entry) found.push_back(std::move(**entry));
  }
  MOLDAU_CO_TRY(const raft::DirectoriesState state,
                raft::classify_directories(found, config_.node_id.value(), format_.cluster_id));
  if (!config_.is_controller) co_return Outcome{};  // the metadata comes from the controllers
  co_return raft::check_metadata_directory(found, state, metadata_path, joins_own_cluster(config_, format_, state));
}

task<Outcome> DirectorySet::identify_directories() {
  runtime::FileSystem& files = environment_.files();
  std::vector<raft::DirectoryContents> found;
  for (LogDir* directory : online_directories()) {
    auto inspected = co_await startup_step(directory->path(), inspect_directory(files, directory->path()));
    if (!inspected) continue;
    auto& entry = *inspected;
    if (!entry && (directory == metadata_directory_ || directories_.size() == 1))
      co_return fail(std::move(entry.error()));
    if (entry)
      found.push_back(std::move(*entry));
    else
      directory->files->health()->set_offline(entry.error());
  }
  MOLDAU_CO_TRY(raft::DirectoriesState state,
                raft::classify_directories(found, config_.node_id.value(), format_.cluster_id));
  if (config_.is_controller)
    MOLDAU_CO_CHECK(raft::check_metadata_directory(found, state, metadata_directory_->path(),
                                                   joins_own_cluster(config_, format_, state)));
  if (state.kind != raft::DirectoriesState::Kind::formatted) {
    const raft::FormatRequest request = format_request(environment_, config_, format_, state);
    new_directories_ = request.directories;
    pending_format_files_ = raft::make_format_files(request);
    is_metadata_new_ = std::ranges::find(request.directories, request.metadata_directory) != request.directories.end();
    state.cluster_id = request.cluster_id;
    state.directory_ids.insert(request.directory_ids.begin(), request.directory_ids.end());
  }
  add_missing_directory_ids(environment_, config_, found, state, pending_format_files_);
  cluster_id_ = state.cluster_id;
  for (LogDir* directory : online_directories()) {
    directory->id = state.directory_ids[directory->path()];
    directory->is_newly_formatted = std::ranges::count(new_directories_, directory->path()) > 0;
  }
  co_return Outcome{};
}

static task<runtime::io_result<>> create_file(runtime::FileSystem& files, std::string path, Bytes content) {
  MOLDAU_CO_CHECK(co_await runtime::make_directories(files, path.substr(0, path.rfind('/'))));
  co_return co_await runtime::write_file_atomically(files, path, std::move(content));
}

task<Outcome> DirectorySet::format() {
  for (raft::FileToWrite& file : pending_format_files_) {
    const std::string path = file.directory + "/" + file.path;
    co_await track_created_path(file.directory, path);
    const auto done =
        co_await startup_step(file.directory, create_file(environment_.files(), path, std::move(file.content)));
    if (!done) continue;
    if (!*done) {
      co_await roll_back();
      co_return startup_error("log.dirs", storage::Error(done->error()));
    }
    if (file.path == raft::meta_properties_file_name)
      log_info("formatted {} for cluster {}", file.directory, cluster_id_);
  }
  pending_format_files_.clear();
  new_directories_.clear();
  co_return Outcome{};
}

// --- rolling back a failed startup ---

task<void> DirectorySet::track_created_path(std::string directory, std::string path) {
  std::vector<std::string> missing;
  while (!path.empty()) {
    const auto status = co_await startup_step(directory, environment_.files().status(path));
    if (!status || *status) break;
    missing.push_back(path);
    const size_t parent = path.rfind('/');
    path.resize(parent == std::string::npos ? 0 : parent);
  }
  created_paths_.insert(created_paths_.end(), missing.rbegin(), missing.rend());
}

// Removes paths in reverse order, so that directories are emptied first. A directory containing other files is kept.
task<void> DirectorySet::roll_back() {
  for (const std::string& path : std::exchange(created_paths_, {}) | std::views::reverse) {
    const auto removed = co_await environment_.files().remove(path);
    const int error_number = removed ? 0 : removed.error().error_number;
    if (error_number != 0 && error_number != ENOENT && error_number != ENOTEMPTY && error_number != EEXIST)
      log_warning("cannot remove {} after the failed startup: {}", path, removed.error().message());
  }
}

task<result<std::unique_ptr<DirectorySet>, std::string>> DirectorySet::open(runtime::Environment& environment,
                                                                            const metadata::NodeConfig& config,
                                                                            StorageFormat format,
                                                                            std::shared_ptr<DiskWatchdog> disks) {
  if (disks == nullptr) disks = std::make_shared<DiskWatchdog>(environment, config);
  std::unique_ptr<DirectorySet> set(new DirectorySet(environment, config, std::move(format), std::move(disks)));
  Outcome opened = co_await set->open_all();
  if (opened) opened = co_await set->identify_directories();
  if (opened && set->all_offline())
    opened =
        fail(fmt::format("log.dirs: no log directory is usable; the last one is {}", set->directories_.back()->path()));
  if (!opened) {
    co_await set->roll_back();
    co_return fail(std::move(opened.error()));
  }
  co_return set;
}

}  // namespace moldau::replicas
