// Describes a broker's log directories and moves replicas between them (KIP-113). Requests go to the given broker, or
// to any broker if none is given. Call on the shard that owns the Cluster.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/offsets.h"

namespace moldau::client {

struct LogDirReplicaInfo {
  std::string topic;
  int32_t partition = 0;
  int64_t size_bytes = 0;
  int64_t lag = 0;         // offset lag, in records
  bool is_future = false;  // the future replica of a move into this directory
};

struct LogDirectoryMetadata {
  std::string path;
  protocol::ErrorCode error = protocol::ErrorCode::none;  // kafka_storage_error if offline
  int64_t total_bytes = -1;
  int64_t usable_bytes = -1;
  bool is_cordoned = false;  // accepts no new partitions
  std::vector<LogDirReplicaInfo> replicas;
  bool is_hung = false;     // the error ends when the disk responds
  bool has_losses = false;  // its moldau.lost lists partitions that have lost records
};

task<client_result<std::vector<LogDirectoryMetadata>>> describe_log_dirs(Cluster& cluster);
task<client_result<std::vector<LogDirectoryMetadata>>> describe_broker_log_dirs(
    Cluster& cluster, int32_t broker_id, std::optional<std::vector<TopicPartition>> partitions = std::nullopt);
// Starts moving a replica to another log directory on the same broker. Does not wait for the move to finish.
task<client_result<>> move_replica(Cluster& cluster, std::string topic, int32_t partition, std::string directory,
                                   std::optional<int32_t> broker_id = std::nullopt);

}  // namespace moldau::client
