// NodeDirectories: the log directories that a restore fills. Owned by the restore and used on its shard.
//
// Until finish() returns they hold a marker file and no meta.properties, so no node starts on them, and the next
// restore knows that it may erase them.
#pragma once

#include "metadata/config/node_config.h"
#include "metadata/metadata_record.h"
#include "storage/directory/log_directory.h"

namespace moldau::tiers {

class NodeDirectories {
 public:
  struct Directory {
    std::unique_ptr<storage::LogDirectory> files;
    std::vector<storage::PartitionOffset> log_starts;
    std::vector<storage::PartitionOffset> log_ends;
  };

  struct NewMetadata {
    std::string cluster_id;
    Offset end_offset;  // where the metadata log starts
    int64_t broker_epoch = -1;
    int64_t timestamp_ms = 0;
    bool is_sole_voter = false;         // of a dynamic quorum
    metadata::MetadataRecords records;  // empty for a node that is no voter, and fetches them
  };

  NodeDirectories(runtime::Environment& environment, const metadata::NodeConfig& config);

  // Fails unless all directories are missing, empty, or left by an unfinished restore. Changes nothing.
  runtime::task<storage::log_result<>> check() const;
  // Creates, locks, marks and empties the directories.
  runtime::task<storage::log_result<>> claim();
  // One of log.dirs, in turn.
  [[nodiscard]] Directory& next_log_directory() { return directories_[next_++ % config_.logs.log_dirs.size()]; }
  // Makes the closed logs durable, and then formats the directories for the new cluster.
  runtime::task<storage::log_result<>> finish(NewMetadata metadata);

 private:
  runtime::task<storage::log_result<>> format(const NewMetadata& metadata);

  runtime::Environment& environment_;
  const metadata::NodeConfig& config_;
  std::vector<std::string> paths_;  // log.dirs, then metadata.log.dir if it is none of them
  std::string metadata_path_;
  std::vector<Directory> directories_;  // as in `paths_`
  size_t next_ = 0;
};

}  // namespace moldau::tiers
