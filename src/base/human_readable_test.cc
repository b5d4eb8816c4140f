#include "base/human_readable.h"

#include <gtest/gtest.h>

namespace moldau {
namespace {

TEST(Readable, formats_durations_sizes_and_counts) {
  EXPECT_EQ(format_duration(850), "850 ms");
  EXPECT_EQ(format_duration(12'560), "12.5 s");
  EXPECT_EQ(format_duration(200'000), "3m 20s");
  EXPECT_EQ(format_duration(90'000'000), "1d 1h");
  EXPECT_EQ(format_size(512), "512 B");
  EXPECT_EQ(format_size(1536), "1.5 KiB");
  EXPECT_EQ(format_size(1024ULL * 1024 - 1), "1.0 MiB");
  EXPECT_EQ(format_count(0), "0");
  EXPECT_EQ(format_count(999), "999");
  EXPECT_EQ(format_count(-1'234'567), "-1,234,567");
  EXPECT_EQ(format_count(-123), "-123");
}

TEST(Readable, detects_and_replaces_invalid_utf8) {
  for (const char* text : {"", "a", "größer", "€", "\U0001F600"}) EXPECT_TRUE(is_utf8(text)) << text;
  for (const char* text : {"\xff", "\xc3", "\xc0\x80", "\xe0\x80\x80", "\xed\xa0\x80", "\xf5\x80\x80\x80", "a\x80"})
    EXPECT_FALSE(is_utf8(text));
  EXPECT_EQ(to_utf8("ö\xFF\xC3"), "ö\uFFFD\uFFFD");
}

TEST(Readable, printable_escapes_control_characters_and_invalid_utf8) {
  EXPECT_EQ(printable("größer\n€\x1b"), "größer\\n€\\x1b");
  EXPECT_EQ(printable("\xff€\xe2\x82"), "\\xff€\\xe2\\x82");
}

}  // namespace
}  // namespace moldau
