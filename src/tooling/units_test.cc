#include "tooling/units.h"

#include <gtest/gtest.h>

#include "tooling/table.h"

namespace moldau::tooling {
namespace {

TEST(Units, durations_have_units_or_iso_8601_syntax) {
  EXPECT_EQ(parse_duration_ms("1500"), 1500);
  EXPECT_EQ(parse_duration_ms("250ms"), 250);
  EXPECT_EQ(parse_duration_ms("90s"), 90'000);
  EXPECT_EQ(parse_duration_ms("1.5s"), 1500);
  EXPECT_EQ(parse_duration_ms("1h30m"), 5'400'000);
  EXPECT_EQ(parse_duration_ms("2d"), 172'800'000);
  EXPECT_EQ(parse_duration_ms("PT1H30M"), 5'400'000);
  EXPECT_EQ(parse_duration_ms("P1DT0.5S"), 86'400'500);
  EXPECT_EQ(parse_duration_ms("-5m"), -300'000);
  for (const char* invalid_input :
       {"", "-", "s", "5x", "1h30", "P", "PT", "P1M", "99999999999999999999", "9999999999999999d", "1.s"})
    EXPECT_FALSE(parse_duration_ms(invalid_input)) << invalid_input;
}

TEST(Units, sizes_have_decimal_or_binary_units) {
  EXPECT_EQ(parse_size("1000"), 1000);
  EXPECT_EQ(parse_size("7B"), 7);
  EXPECT_EQ(parse_size("50MB"), 50'000'000);
  EXPECT_EQ(parse_size("50MiB"), 52'428'800);
  EXPECT_EQ(parse_size("2KB"), 2000);
  EXPECT_EQ(parse_size("3kiB"), 3072);
  EXPECT_EQ(parse_size("1TiB"), 1LL << 40);
  for (const char* invalid_input : {"", "MB", "-5", "5M", "5iB", "5XB", "5MMB", "5 MB", "99999999999TB"})
    EXPECT_FALSE(parse_size(invalid_input)) << invalid_input;
}

TEST(Units, timestamps_accept_an_optional_time_zone) {
  EXPECT_EQ(parse_instant_ms("1970-01-02"), 86'400'000);
  EXPECT_EQ(parse_instant_ms("2025-06-15T15:06:40Z"), 1'750'000'000'000);
  EXPECT_EQ(parse_instant_ms("2025-06-15 15:06:40.25"), 1'750'000'000'250);
  EXPECT_EQ(parse_instant_ms("2025-06-15T17:06:40+02:00"), 1'750'000'000'000);
  EXPECT_EQ(parse_instant_ms("2025-06-15T10:06-0500"), 1'749'999'960'000);
  EXPECT_EQ(parse_instant_ms("1750000000000"), 1'750'000'000'000);
  EXPECT_EQ(parse_instant_ms("@5"), 5);
  for (const char* invalid_input :
       {"", "2025", "2025-02-30", "2025-06-15T25:00", "2025-06-15X", "2025-06-15T10:00:00Q", "yesterday", "@x"})
    EXPECT_FALSE(parse_instant_ms(invalid_input)) << invalid_input;
}

TEST(Units, formatted_timestamps_round_trip) {
  for (int64_t ms : {0LL, 1LL, 1'750'000'000'123LL, 4'102'444'799'999LL})
    EXPECT_EQ(parse_instant_ms(format_timestamp(ms)), ms);
  EXPECT_EQ(format_timestamp(-1), "-");
}

TEST(Units, the_port_of_an_address_is_optional) {
  EXPECT_EQ(parse_host_port("broker")->port, 9092);
  EXPECT_EQ(parse_host_port("broker:1")->port, 1);
  EXPECT_EQ(parse_host_port("[::1]:9093")->host, "::1");
  for (const char* invalid_input : {"", ":9092", "a:", "a:0", "a:65536", "a:9x", "[::1", "[::1]9092", "::1:9092"})
    EXPECT_FALSE(parse_host_port(invalid_input)) << invalid_input;
}

TEST(Table, columns_are_aligned_and_numbers_right_justified) {
  tooling::Table table({{"NAME"}, {"COUNT", tooling::Table::Align::right}});
  table.add({"a", "5"});
  table.add({"größer", "1,000"});
  EXPECT_EQ(table.to_string(), "NAME    COUNT\na           5\ngrößer  1,000\n");
}

TEST(Table, control_characters_in_cells_are_escaped) {
  tooling::Table table({{"NAME"}});
  table.add({"a\x1b[2Jb\n"});
  EXPECT_EQ(table.to_string(), "NAME\na\\x1b[2Jb\\n\n");
}

}  // namespace
}  // namespace moldau::tooling
