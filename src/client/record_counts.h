// How many records a partition has in a range, and how long the first has waited: the size of a topic, and the lag of a
// group. The tools never subtract offsets themselves, because markers, aborted and open transactions and compaction
// gaps take offsets too.
//
// Moldau brokers count (replicas/count_records.h). For Apache Kafka, the result is the difference of the offsets,
// marked as an estimate, and the age is that of the timestamp.
#pragma once

#include <string>
#include <vector>

#include "client/fetched_records.h"
#include "client/offsets.h"

namespace moldau::client {

using RecordCount = protocol::ListOffsetsResponse::RecordCount;  // see its schema

struct CountQuery {
  TopicPartition partition;
  int64_t from_offset = 0;   // clamped to the log
  int64_t to_offset = -1;    // exclusive; -1 is the high watermark
  bool finds_first = false;  // Apache Kafka requires READ for this
};

// Results are in query order, and a partition may appear many times. One without a leader fails at once.
task<client_result<std::vector<client_result<RecordCount>>>> count_records(Cluster& cluster,
                                                                           std::vector<CountQuery> queries);

// The first committed record in the range of each query, with at most `field_max_bytes` of its key and value. Null if
// there is none below the last stable offset; an error if it could not be read by the deadline, on the shard's clock.
task<std::vector<client_result<std::optional<FetchedRecord>>>> read_first_records(Cluster& cluster,
                                                                                  std::vector<CountQuery> queries,
                                                                                  size_t field_max_bytes,
                                                                                  int64_t deadline_us = INT64_MAX);

// A sum of counts.
struct RecordTotal {
  int64_t records = 0;
  bool is_estimate = false;

  void add(int64_t more, bool is_estimated) {
    records += more;
    is_estimate = is_estimate || is_estimated;
  }
  // "1,234", or "~1,234" for an estimate.
  [[nodiscard]] std::string to_string() const;
};

// The lag of a group, from the count that starts at its committed offset. A share group also reports how many offsets
// it has not completed, or -1; those include markers.
[[nodiscard]] RecordTotal lag_of(const RecordCount& count, std::optional<int64_t> share_lag);

}  // namespace moldau::client
