#include "quorum/raft/format.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "base/text.h"

namespace moldau::raft {

namespace {

// Escapes special characters like java.util.Properties.
std::string escape_property(std::string_view value) {
  std::string text;
  for (const char c : value) {
    if (c == '\\' || c == '=' || c == ':' || c == '#' || c == '!') text += '\\';
    text += c;
  }
  return text;
}

std::string unescape_property(std::string_view text) {
  std::string value;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\' && i + 1 < text.size()) ++i;
    value += text[i];
  }
  return value;
}

// Whether a directory entry was created by formatting or by the file system, and so does not count as data.
bool is_format_artifact(std::string_view entry) {
  return entry == bootstrap_file_name || entry == metadata_partition_directory || entry == "lost+found" ||
         entry.starts_with(meta_properties_file_name);
}

}  // namespace

bool may_hold_secrets(std::string_view path) {
  return path.contains(metadata_partition_directory) || path.contains(bootstrap_file_name);
}

std::string write_meta_properties(const MetaProperties& properties, std::string_view date) {
  std::string text = "#\n";
  if (!date.empty()) text += fmt::format("#{}\n", date);
  text += fmt::format("node.id={}\n", properties.node_id);
  if (properties.directory_id) text += fmt::format("directory.id={}\n", *properties.directory_id);
  text += fmt::format("version={}\n", properties.version);
  text += fmt::format("cluster.id={}\n", escape_property(properties.cluster_id));
  return text;
}

result<MetaProperties, std::string> read_meta_properties(std::string_view text) {
  std::map<std::string, std::string, std::less<>> values;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = trimmed(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty() || line.front() == '#' || line.front() == '!') continue;
    const size_t separator = line.find_first_of("=:");
    if (separator == std::string_view::npos)
      return fail(fmt::format("meta.properties has a line without '=': {}", line));
    values[std::string(trimmed(line.substr(0, separator)))] = unescape_property(trimmed(line.substr(separator + 1)));
  }
  const auto value = [&](std::string_view name) -> const std::string* {
    const auto found = values.find(name);
    return found == values.end() ? nullptr : &found->second;
  };
  MetaProperties properties;
  const std::string* version = value("version");
  if (version == nullptr) return fail(std::string("meta.properties has no version"));
  if (*version == "0")
    return fail(std::string("meta.properties has version 0 (ZooKeeper mode): migrate to KRaft with Kafka 3.9 first"));
  if (*version != "1")
    return fail(fmt::format("meta.properties has version {}, but this release reads version 1", *version));
  if (const std::string* id = value("cluster.id")) properties.cluster_id = *id;
  if (properties.cluster_id.empty()) return fail(std::string("meta.properties has no cluster.id"));
  const std::string* node = value("node.id");
  const auto node_id = node == nullptr ? std::nullopt : parse_number<int32_t>(*node);
  if (!node_id || *node_id < 0) return fail(std::string("meta.properties has no node.id"));
  properties.node_id = *node_id;
  if (const std::string* directory = value("directory.id")) {
    properties.directory_id = Uuid::parse(*directory);
    if (!properties.directory_id || properties.directory_id->is_reserved_directory())
      return fail(fmt::format("meta.properties has an invalid directory.id: {}", *directory));
  }
  return properties;
}

std::vector<FileToWrite> make_format_files(const FormatRequest& request) {
  std::vector<FileToWrite> files;
  const bool has_metadata_directory =
      std::ranges::find(request.directories, request.metadata_directory) != request.directories.end();
  Snapshot initial_snapshot;
  initial_snapshot.last_contained_log_timestamp_ms = request.now_ms;
  initial_snapshot.kraft_version = request.kraft_version;
  if (!request.voters.empty()) initial_snapshot.voters = request.voters;
  if (!request.has_bootstrap_file) initial_snapshot.records = request.bootstrap_records;
  const bool needs_snapshot = request.has_bootstrap_file ? initial_snapshot.voters.has_value() : request.is_controller;
  if (has_metadata_directory && needs_snapshot)
    files.push_back({request.metadata_directory,
                     fmt::format("{}/{}", metadata_partition_directory, snapshot_file_name({})),
                     write_snapshot(initial_snapshot, {}, request.now_ms)});

  if (has_metadata_directory && request.has_static_peers)
    files.push_back({request.metadata_directory, fmt::format("{}/{}", metadata_partition_directory, state_file),
                     to_bytes(with_state("", blank_log_key, ""))});

  Snapshot bootstrap;
  bootstrap.records = request.bootstrap_records;
  const Bytes bootstrap_file = write_snapshot(bootstrap, {}, request.now_ms);
  const auto add = [&](const std::string& directory) {
    if (request.has_bootstrap_file) files.push_back({directory, std::string(bootstrap_file_name), bootstrap_file});
    const MetaProperties properties{1, request.cluster_id, request.node_id, request.directory_ids.at(directory)};
    files.push_back(
        {directory, std::string(meta_properties_file_name), to_bytes(write_meta_properties(properties, request.date))});
  };
  for (const std::string& directory : request.directories)
    if (directory != request.metadata_directory) add(directory);
  if (has_metadata_directory) add(request.metadata_directory);
  return files;
}

result<DirectoriesState, std::string> classify_directories(const std::vector<DirectoryContents>& found, int32_t node_id,
                                                           const std::optional<std::string>& cluster_id) {
  DirectoriesState state;
  std::string first_formatted;
  for (const DirectoryContents& contents : found) {
    if (!contents.meta_properties) {
      if (std::ranges::count(contents.entries, "moldau.restoring") > 0)
        return fail(fmt::format("moldau restore has not finished in {}: run it again", contents.directory));
      const auto other = std::ranges::find_if_not(contents.entries, is_format_artifact);
      if (other != contents.entries.end() || contents.has_metadata_log)
        return fail(
            fmt::format("{} holds {} but no meta.properties: restore that file, or list an empty directory in "
                        "log.dirs; hidden files count too",
                        contents.directory, contents.has_metadata_log ? "a metadata log" : *other));
      state.to_format.push_back(contents.directory);
      continue;
    }
    auto properties = read_meta_properties(*contents.meta_properties);
    if (!properties)
      return fail(fmt::format(
          "{}: {}. If the file is damaged, restore it; or, if other nodes have its replicas, empty that directory",
          contents.directory, properties.error()));
    if (properties->node_id != node_id)
      return fail(fmt::format(
          "{} belongs to node {}, but node.id is {}: list this node's own directory in log.dirs, or set node.id={}",
          contents.directory, properties->node_id, node_id, properties->node_id));
    if (cluster_id && properties->cluster_id != *cluster_id)
      return fail(
          fmt::format("{0} belongs to cluster {1}, not to {2}: set log.dirs to a directory from cluster {2} or to an "
                      "empty directory",
                      contents.directory, properties->cluster_id, *cluster_id));
    if (first_formatted.empty()) {
      first_formatted = contents.directory;
      state.cluster_id = properties->cluster_id;
    } else if (properties->cluster_id != state.cluster_id) {
      return fail(
          fmt::format("{} belongs to cluster {}, but {} belongs to {}: all log.dirs must have the same cluster.id",
                      contents.directory, properties->cluster_id, first_formatted, state.cluster_id));
    }
    if (properties->directory_id) {
      for (const auto& [directory, id] : state.directory_ids)
        if (id == *properties->directory_id)
          return fail(fmt::format(
              "{} and {} have the same directory.id {}: one is a copy of the other; remove it from log.dirs", directory,
              contents.directory, id));
      state.directory_ids[contents.directory] = *properties->directory_id;
    }
  }
  if (first_formatted.empty()) {
    state.kind = DirectoriesState::Kind::unformatted;
    if (cluster_id) state.cluster_id = *cluster_id;
  } else {
    state.kind = state.to_format.empty() ? DirectoriesState::Kind::formatted : DirectoriesState::Kind::incomplete;
  }
  return state;
}

result<void, std::string> check_metadata_directory(const std::vector<DirectoryContents>& found,
                                                   const DirectoriesState& state, const std::string& metadata_directory,
                                                   bool can_fetch_log) {
  if (std::ranges::find(state.to_format, metadata_directory) == state.to_format.end()) {
    // If metadata.log.dir is unset, reordering log.dirs selects a different metadata directory.
    const auto configured = std::ranges::find(found, metadata_directory, &DirectoryContents::directory);
    const auto other = std::ranges::find(found, true, &DirectoryContents::has_metadata_log);
    if (configured == found.end() || configured->has_metadata_log || other == found.end()) return {};
    return fail(
        fmt::format("metadata.log.dir: {} has no metadata log, but {} holds the cluster's metadata: set "
                    "metadata.log.dir={}, or list that directory first in log.dirs",
                    metadata_directory, other->directory, other->directory));
  }
  for (const DirectoryContents& other : found) {
    if (other.has_metadata_log)
      return fail(
          fmt::format("metadata.log.dir: {} is empty, but {} holds the cluster's metadata: set metadata.log.dir={}",
                      metadata_directory, other.directory, other.directory));
    if (!can_fetch_log && !std::ranges::all_of(other.entries, is_format_artifact))
      return fail(
          fmt::format("metadata.log.dir: {} is empty, but {} holds partitions that are unusable without the cluster "
                      "metadata, and no other controller has it: mount the disk that holds {}, or set "
                      "metadata.log.dir to its directory. Nothing was changed",
                      metadata_directory, other.directory, metadata_partition_directory));
  }
  return {};
}

}  // namespace moldau::raft
