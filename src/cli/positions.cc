#include "cli/positions.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "base/text.h"
#include "cli/units.h"

namespace moldau::cli {

static std::optional<int64_t> parse_digits(std::string_view text) {
  return text.starts_with('-') ? std::nullopt : parse_number(text);
}

int64_t current_time_ms() {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

client::client_result<tooling::PartitionList> parse_topic_argument(const std::string& topic,
                                                                   const std::string& partitions) {
  const std::string text = partitions.empty() ? topic : topic + ":" + partitions;
  if (auto list = tooling::parse_partition_list(text)) return *std::move(list);
  return fail(client::Error{.message = fmt::format("invalid topic or partition list '{}'", text),
                            .advice = "Use TOPIC or TOPIC:PARTITIONS, such as orders:0,2,5-7"});
}

client::client_result<int64_t> parse_time_argument(std::string_view text, int64_t now_ms) {
  if (text == "now") return now_ms;
  // Negative timestamps have special meanings in ListOffsets.
  if (const auto instant_ms = parse_instant_ms(text)) return std::max<int64_t>(0, *instant_ms);
  const bool is_future = text.starts_with('+');
  const std::string_view duration = text.substr(is_future || text.starts_with('-') ? 1 : 0);
  const auto duration_ms = parse_duration_ms(duration);
  if (duration_ms && !duration.starts_with('-') && !parse_digits(duration))
    return is_future ? now_ms + std::min(*duration_ms, INT64_MAX - now_ms)
                     : std::max<int64_t>(0, now_ms - *duration_ms);
  return fail(
      client::Error{.message = fmt::format("invalid time '{}'", text),
                    .advice = "Use 2h (ago), 2026-11-22T16:00:00Z, or @ followed by Unix time in milliseconds"});
}

std::optional<Position> parse_position(std::string_view text, int64_t now_ms) {
  using Kind = Position::Kind;
  if (text == "beginning" || text == "start" || text == "earliest" || text == "oldest")
    return Position{Kind::after_start};
  if (text == "end" || text == "latest" || text == "newest") return Position{Kind::before_end};
  for (const auto& [prefix, kind] : {std::pair<std::string_view, Kind>{"", Kind::offset},
                                     {"+", Kind::after_start},
                                     {"-", Kind::before_end},
                                     {"s@", Kind::time}})
    if (text.starts_with(prefix))
      if (const auto number = parse_digits(text.substr(prefix.size()))) return Position{kind, *number};
  if (!text.starts_with('@')) return std::nullopt;
  text.remove_prefix(1);
  if (const auto seconds = parse_digits(text); seconds && (text.size() == 9 || text.size() == 10))
    return Position{Kind::time, *seconds * 1000};
  if (const auto time_ms = parse_time_argument(text, now_ms)) return Position{Kind::time, *time_ms};
  return std::nullopt;
}

}  // namespace moldau::cli
