// How many records a partition has in a range, and how long the first has waited. This is the only source of record
// counts and lag: the metrics and the console's charts call it, and the tools reach it through ListOffsets
// (client/record_counts.h). Call on the partition's shard; any replica will do.
#pragma once

#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "replicas/partition.h"
#include "storage/log/count_records.h"

namespace moldau::replicas {

using CountedRange = protocol::ListOffsetsRequest::CountedRange;
using RecordCount = protocol::ListOffsetsResponse::RecordCount;

inline constexpr int64_t counting_budget_bytes = 64 << 20;  // for one request, scrape or sample

// Whether count_records() can do without waking the partition. It then gives no first timestamp, and the age of a
// record from before the start is that of the last write.
[[nodiscard]] bool knows_count(const Partition& partition, const CountedRange& range);

// The range is clamped to the log. Downloads nothing: remote segments are taken to be as dense as the local ones.
[[nodiscard]] runtime::task<RecordCount> count_records(Partition& partition, CountedRange range,
                                                       storage::CountingBudget& budget);

// The first local offset that arrived at or after the time, or else the high watermark.
[[nodiscard]] runtime::task<Offset> offset_at_arrival_time(Partition& partition, int64_t time_ms);

}  // namespace moldau::replicas
