// Formatting helpers shared by the detectors.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/human_readable.h"
#include "client/offsets.h"
#include "client/record_counts.h"

namespace moldau::doctor {

// Formats a partition as "orders-3".
[[nodiscard]] std::string format_partition(const client::TopicPartition& partition);
// Formats a count as "3 records", or an estimate as "about 3 records".
[[nodiscard]] std::string format_records(const client::RecordTotal& total);
// Joins the first `max_names` names, as in "a, b, c and 17 more".
[[nodiscard]] std::string format_list(const std::vector<std::string>& names, size_t max_names = 5);
// Formats a ratio as "37%". A ratio strictly between 0 and 1 is never rounded to 0% or 100%.
[[nodiscard]] std::string percentage(int64_t part, int64_t whole);
// Formats a key or value prefix as a quoted string, as hexadecimal if it is not UTF-8, or as "null".
[[nodiscard]] std::string quoted(const std::optional<Bytes>& bytes, size_t max_bytes = 60);

}  // namespace moldau::doctor
