// Storage formatting and data directory validation. Decides which files to write and interprets existing files; the
// caller does the I/O.
//
// Produces the same files as `kafka-storage format`: meta.properties in every directory, and the bootstrap snapshot
// (offset 0, epoch 0) in a controller's metadata directory. The snapshot holds the initial voters and, since Kafka 4.4,
// the bootstrap records; Kafka 4.3 stores those records in a bootstrap.checkpoint file in every directory.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/sidecar.h"
#include "base/uuid.h"
#include "quorum/raft/snapshot_file.h"
#include "quorum/raft/voters.h"

namespace moldau::raft {

inline constexpr std::string_view meta_properties_file_name = "meta.properties";
inline constexpr std::string_view bootstrap_file_name = "bootstrap.checkpoint";
inline constexpr std::string_view metadata_partition_directory = "__cluster_metadata-0";

// Whether the file holds cluster metadata, which includes user credentials and passwords from dynamic configs.
[[nodiscard]] bool may_hold_secrets(std::string_view path);
// The keys of the state file in __cluster_metadata-0.
// The log is blank, meaning that it may be missing records that this voter has acknowledged (see Elections).
inline constexpr StateKey blank_log_key{"blank", "moldau.blank"};
// This node must become the sole voter (see Quorum::take_over).
inline constexpr StateKey sole_voter_key{"sole.voter", "moldau.sole-voter"};
// The ID of the cluster that wrote the log.
inline constexpr StateKey cluster_id_key{"cluster.id", "moldau.cluster"};

struct MetaProperties {
  int32_t version = 1;
  std::string cluster_id;
  int32_t node_id = -1;
  std::optional<Uuid> directory_id;  // null in directories from before KIP-858
  friend bool operator==(const MetaProperties&, const MetaProperties&) = default;
};
// `date` is the text of Java's comment line, like "Sun Nov 22 14:26:15 UTC 2026"; empty omits the line.
[[nodiscard]] std::string write_meta_properties(const MetaProperties& properties, std::string_view date);
[[nodiscard]] result<MetaProperties, std::string> read_meta_properties(std::string_view text);

// A file to write under a data directory. Write files in the given order, create parents, and sync each file.
struct FileToWrite {
  std::string directory;  // a data directory, as configured
  std::string path;       // relative to `directory`
  Bytes content;
};

struct FormatRequest {
  std::string cluster_id;
  int32_t node_id = 1;
  std::vector<std::string> directories;       // to be formatted: all directories of the node, or only new ones
  std::string metadata_directory;             // not in `directories` if already formatted
  std::map<std::string, Uuid> directory_ids;  // keyed by directory path
  bool is_controller = true;
  int16_t kraft_version = 1;             // 0 for a static quorum (controller.quorum.voters)
  std::vector<Voter> voters;             // initial voters of a dynamic quorum (KIP-853); may be empty
  bool has_static_peers = false;         // this node is one of several static voters
  std::vector<Bytes> bootstrap_records;  // FeatureLevelRecords first
  bool has_bootstrap_file = false;       // write bootstrap.checkpoint, as Kafka 4.3 and older do
  int64_t now_ms = 0;
  std::string date;  // for the comment line in meta.properties
};
// Returns the files in the order in which they must be written. The metadata directory's meta.properties comes last, so
// that an interrupted format leaves that directory unformatted.
[[nodiscard]] std::vector<FileToWrite> make_format_files(const FormatRequest& request);

// The contents of one data directory.
struct DirectoryContents {
  std::string directory;
  std::optional<std::string> meta_properties;  // content of the file, if it exists
  std::vector<std::string> entries;            // names of all files and subdirectories
  bool has_metadata_log = false;               // whether __cluster_metadata-0 contains a .log file
};

struct DirectoriesState {
  enum class Kind : uint8_t {
    unformatted,  // no directory has meta.properties: format all
    formatted,    // every directory has meta.properties, and the files are consistent
    incomplete,   // only some directories have meta.properties: format those in `to_format`
  };
  Kind kind = Kind::unformatted;
  std::string cluster_id;
  std::map<std::string, Uuid> directory_ids;  // formatted directories only
  std::vector<std::string> to_format;
};
// Fails if a directory belongs to another node or cluster, two directories have the same ID, or a directory holds data
// but no meta.properties; the error includes advice for the operator. `cluster_id` is the configured ID, if any.
[[nodiscard]] result<DirectoriesState, std::string> classify_directories(const std::vector<DirectoryContents>& found,
                                                                         int32_t node_id,
                                                                         const std::optional<std::string>& cluster_id);

// Refuses to format the metadata directory if another directory holds the metadata log, or holds partitions of which a
// new log would have no record. `can_fetch_log` means that other controllers of this cluster will supply the log.
[[nodiscard]] result<void, std::string> check_metadata_directory(const std::vector<DirectoryContents>& found,
                                                                 const DirectoriesState& state,
                                                                 const std::string& metadata_directory,
                                                                 bool can_fetch_log);

}  // namespace moldau::raft
