#include "base/base64.h"

#include <gtest/gtest.h>

namespace moldau {
namespace {

TEST(Base64, round_trips_and_rejects_non_canonical_input) {
  for (const std::string text : {"", "a", "ab", "abc", "\x01\xff\x7f?>"}) {
    EXPECT_EQ(as_text(*from_base64(to_base64(as_bytes(text)))), text);
    EXPECT_EQ(as_text(*from_base64url(to_base64url(as_bytes(text)))), text);
  }
  EXPECT_EQ(to_base64(as_bytes("\xfb\xff?")), "+/8/");
  EXPECT_EQ(to_base64url(as_bytes("\xfb\xff")), "-_8");
  for (const auto* invalid : {"A", "AA", "AAA", "AA=A", "A===", "AB==", "AA A", "AAA\n", "AA-_"})
    EXPECT_EQ(from_base64(invalid), std::nullopt) << invalid;
  for (const auto* invalid : {"A", "AB", "AA==", "AA+/", "AA A"})
    EXPECT_EQ(from_base64url(invalid), std::nullopt) << invalid;
}

}  // namespace
}  // namespace moldau
