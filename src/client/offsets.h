// ListOffsets queries: a partition's earliest or latest offset, or the first record at or after a timestamp.
#pragma once

#include <fmt/format.h>

#include <compare>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"

namespace moldau::client {

struct TopicPartition {
  std::string topic;
  int32_t partition = 0;
  friend auto operator<=>(const TopicPartition&, const TopicPartition&) = default;
};

enum class Isolation : int8_t { read_uncommitted = 0, read_committed = 1 };

// Kafka's sentinel timestamps for ListOffsets.
inline constexpr int64_t latest_offset = -1;  // the high watermark, or the last stable offset when read_committed
inline constexpr int64_t earliest_offset = -2;
inline constexpr int64_t earliest_local_offset = -4;  // the log start offset, if the topic is not tiered

struct OffsetQuery {
  TopicPartition partition;
  int64_t timestamp = latest_offset;  // Unix time in ms, or one of the sentinels above
  bool is_arrival_time = false;       // Moldau goes by when records arrived; Apache Kafka by their timestamps
  std::vector<protocol::ListOffsetsRequest::CountedRange> counted_ranges{};  // see record_counts.h
};

struct ListOffsetsResult {
  TopicPartition partition;
  int64_t offset = -1;     // -1 if no record is at or after the timestamp
  int64_t timestamp = -1;  // the record's timestamp; -1 for latest and earliest queries
  int32_t leader_epoch = -1;
  std::vector<protocol::ListOffsetsResponse::RecordCount> record_counts;
  std::optional<Error> error;
};

// Queries each partition's leader with as few requests as possible. Results are in query order. Transient errors, such
// as a missing or changed leader, are retried up to the cluster's retry timeout.
task<client_result<std::vector<ListOffsetsResult>>> find_offsets(Cluster& cluster, std::vector<OffsetQuery> queries,
                                                                 Isolation isolation = Isolation::read_uncommitted);

[[nodiscard]] inline std::string name_of(const TopicPartition& partition) {
  return fmt::format("{}-{}", partition.topic, partition.partition);
}

}  // namespace moldau::client
