// Applies a Selection to a cluster: which topics match, and at which offsets reading starts and ends. Use on the shard
// that owns the Cluster.
#pragma once

#include <map>
#include <vector>

#include "cli/consume/selection.h"
#include "client/fetched_records.h"

namespace moldau::cli {

using PartitionPositions = std::map<client::TopicPartition, int64_t>;

// How often a pattern is matched against the cluster's topics again.
inline constexpr int64_t pattern_refresh_interval_us = 2'000'000;

// Returns the partitions of the named topics, and of the topics that match the pattern and are not internal, sorted and
// without duplicates. Fails if a named topic does not exist; then `missing_topic` is its name.
[[nodiscard]] client::task<client::client_result<std::vector<client::TopicPartition>>> find_selected_partitions(
    client::Cluster& cluster, const Selection& selection, std::string& missing_topic);

// Returns the offset at which `start` lies in each partition.
[[nodiscard]] client::task<client::client_result<PartitionPositions>> find_start_offsets(
    client::Cluster& cluster, std::vector<client::TopicPartition> partitions, Position start,
    client::Isolation isolation);

// Whether the error means that a topic is gone or not there yet, which is no failure for a pattern.
[[nodiscard]] bool is_missing_match(const Selection& selection, const client::Error& error);

// Tracks where each partition ends. An end in the future becomes known when a later record or that time arrives.
class EndOffsets {
 public:
  EndOffsets(const Selection& selection, client::Isolation isolation) : selection_(selection), isolation_(isolation) {}

  // Looks up the ends of those of the partitions for which that has become possible. Call before each poll.
  [[nodiscard]] client::task<client::client_result<>> update(client::Cluster& cluster,
                                                             const PartitionPositions& positions);
  // Call with fetched records, before at().
  void observe(const client::FetchedPartition& fetched);
  // The first offset not to read; INT64_MAX if there is none yet.
  [[nodiscard]] int64_t at(const client::TopicPartition& partition) const;
  // Returns the partitions that have reached their end.
  [[nodiscard]] std::vector<client::TopicPartition> finished(const PartitionPositions& positions) const;

 private:
  const Selection& selection_;
  client::Isolation isolation_;
  PartitionPositions ends_;
};

}  // namespace moldau::cli
