#include "cli/positions.h"

#include <gtest/gtest.h>

namespace moldau::cli {
namespace {

constexpr int64_t positions_now_ms = 1'800'000'000'000;

TEST(Positions, a_time_is_an_instant_or_relative_to_now) {
  const auto time_of = [](std::string_view text) { return parse_time_argument(text, positions_now_ms).value_or(-1); };
  EXPECT_EQ(time_of("1970-01-02"), 86'400'000);
  EXPECT_EQ(time_of("now"), positions_now_ms);
  EXPECT_EQ(time_of("2s"), positions_now_ms - 2000);
  EXPECT_EQ(time_of("-2s"), positions_now_ms - 2000);
  EXPECT_EQ(time_of("+2s"), positions_now_ms + 2000);
  EXPECT_EQ(time_of("99999w"), 0);
  EXPECT_EQ(time_of("1969-12-31T23:59:59.999Z"), 0);
  for (const char* invalid : {"120", "-120", "1700000000", "", "+-2s", "soon"})
    EXPECT_EQ(time_of(invalid), -1) << invalid;
}

TEST(Positions, have_the_spellings_of_kcat_and_rpk) {
  using Kind = Position::Kind;
  const std::pair<const char*, Position> cases[] = {{"beginning", {Kind::after_start, 0}},
                                                    {"start", {Kind::after_start, 0}},
                                                    {"oldest", {Kind::after_start, 0}},
                                                    {"+2", {Kind::after_start, 2}},
                                                    {"end", {Kind::before_end, 0}},
                                                    {"newest", {Kind::before_end, 0}},
                                                    {"-5", {Kind::before_end, 5}},
                                                    {"47", {Kind::offset, 47}},
                                                    {"s@1500", {Kind::time, 1500}},
                                                    {"@1700000000", {Kind::time, 1'700'000'000'000}},
                                                    {"@1700000000123", {Kind::time, 1'700'000'000'123}},
                                                    {"@-1s", {Kind::time, positions_now_ms - 1000}}};
  for (const auto& [text, expected] : cases) EXPECT_EQ(parse_position(text, positions_now_ms), expected) << text;
  for (const char* invalid : {"", "-", "--5", "first", "5x", "@", "@5", "99999999999999999999"})
    EXPECT_FALSE(parse_position(invalid, positions_now_ms)) << invalid;
}

}  // namespace
}  // namespace moldau::cli
