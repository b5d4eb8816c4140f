#include "schedules/delivery/record_times.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "protocol/delivery_headers.h"

namespace moldau::delivery {

using protocol::RecordHeader;

static std::optional<int64_t> parse_header_number(const RecordHeader& header) {
  return parse_number(as_text(header.value.value_or(ByteView())), 0);
}

static int64_t saturating_add_ms(int64_t time_ms, int64_t delta_ms) {
  return delta_ms > never_ms - time_ms ? never_ms : time_ms + delta_ms;
}

result<RecordTimes, std::string> read_times(const protocol::RecordHeaders& headers, int64_t append_ms,
                                            int64_t topic_delay_ms) {
  append_ms = std::max<int64_t>(append_ms, 0);
  RecordTimes times{.due_ms = saturating_add_ms(append_ms, topic_delay_ms)};
  bool is_expiry_relative = false;
  for (const RecordHeader& header : headers) {
    const bool is_due = header.key == protocol::deliver_after_header || header.key == protocol::deliver_at_header;
    const bool is_expiry = header.key == protocol::expire_after_header || header.key == protocol::expire_at_header;
    if (!is_due && !is_expiry && header.key != protocol::priority_header) continue;
    const std::optional<int64_t> number = parse_header_number(header);
    if (!number) return fail(fmt::format("header {} is not a non-negative decimal number", header.key));
    if (is_due) {
      times.due_ms = header.key == protocol::deliver_at_header ? *number : saturating_add_ms(append_ms, *number);
    } else if (is_expiry) {
      times.expiry_ms = *number;
      is_expiry_relative = header.key == protocol::expire_after_header;
    } else {
      times.priority = static_cast<int32_t>(std::min<int64_t>(*number, INT32_MAX));
    }
  }
  if (times.due_ms > max_due_ms)
    return fail(std::string("the record would be due after the year 2500. Delivery times are in milliseconds"));
  if (is_expiry_relative) times.expiry_ms = saturating_add_ms(times.due_ms, times.expiry_ms);
  return times;
}

}  // namespace moldau::delivery
