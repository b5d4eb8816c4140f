#include "schedules/delivery/record_times.h"

#include <gtest/gtest.h>

#include "protocol/delivery_headers.h"

namespace moldau::delivery {
namespace {

// The times of a record appended at 1,000 ms to a topic with a 50 ms delay.
result<RecordTimes, std::string> times_of(std::initializer_list<std::pair<std::string_view, std::string_view>> pairs) {
  protocol::HeadersBuilder headers;
  for (const auto& [key, value] : pairs) headers.add({key, as_bytes(value)});
  return read_times(headers.headers(), 1'000, 50);
}

TEST(RecordTimes, last_header_wins_and_topic_delay_is_the_default) {
  EXPECT_EQ(times_of({{"other", "x"}})->due_ms, 1'050);
  EXPECT_EQ(times_of({{protocol::deliver_at_header, "7"}, {protocol::deliver_after_header, "0"}})->due_ms, 1'000);
  EXPECT_EQ(times_of({{protocol::deliver_after_header, "0"}, {protocol::deliver_at_header, "7"}})->due_ms, 7);
}

TEST(RecordTimes, a_relative_expiry_counts_from_the_due_time) {
  EXPECT_EQ(times_of({{protocol::expire_after_header, "5"}, {protocol::deliver_after_header, "100"}})->expiry_ms,
            1'105);
  EXPECT_EQ(times_of({{protocol::expire_after_header, "5"}, {protocol::expire_at_header, "9"}})->expiry_ms, 9);
  EXPECT_EQ(times_of({{protocol::expire_after_header, "9223372036854775807"}})->expiry_ms, never_ms);
}

TEST(RecordTimes, rejects_invalid_millisecond_values) {
  for (const char* value : {"", "-1", "1s", " 1", "1798000000000000", "9223372036854775807", "9223372036854775808"})
    EXPECT_FALSE(times_of({{protocol::deliver_after_header, value}})) << value;
}

}  // namespace
}  // namespace moldau::delivery
