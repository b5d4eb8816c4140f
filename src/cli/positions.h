// Parses the arguments that select records: topics with partitions, times, and positions in a partition. Errors have
// Kind::invalid, and advice.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/error.h"
#include "tooling/partition_list.h"

namespace moldau::cli {

struct Position {
  enum class Kind : uint8_t { after_start, before_end, offset, time };
  Kind kind = Kind::before_end;
  int64_t value = 0;  // a distance in offsets, an offset, or a Unix time in ms; never negative

  friend bool operator==(const Position&, const Position&) = default;
};

[[nodiscard]] int64_t current_time_ms();

// `topic` is "orders" or "orders:0,2,5-7". `partitions` is the value of --partitions, or empty.
[[nodiscard]] client::client_result<tooling::PartitionList> parse_topic_argument(const std::string& topic,
                                                                                 const std::string& partitions);

// Accepts what parse_instant_ms() does, "now", a duration ago ("2h", "-2h"), or a duration from now ("+2h"). Returns
// Unix time in ms. Rejects a short number without a unit, which could be meant as an offset or as Unix seconds.
[[nodiscard]] client::client_result<int64_t> parse_time_argument(std::string_view text, int64_t now_ms);

// Accepts the spellings of kcat and rpk: beginning, start, earliest, oldest; end, latest, newest; "47"; "+5" after the
// start; "-5" before the end; "s@MS"; and "@TIME", where nine or ten digits are Unix seconds.
[[nodiscard]] std::optional<Position> parse_position(std::string_view text, int64_t now_ms);

}  // namespace moldau::cli
