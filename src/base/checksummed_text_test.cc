#include "base/checksummed_text.h"

#include <gtest/gtest.h>

namespace moldau {
namespace {

TEST(ChecksummedText, detects_every_bit_flip_and_truncation) {
  const std::string file = with_checksum("offset 42\n");
  EXPECT_EQ(without_checksum(file), "offset 42\n");
  for (size_t size = 0; size < file.size(); ++size) EXPECT_FALSE(without_checksum(file.substr(0, size))) << size;
  for (size_t bit = 0; bit < file.size() * 8; ++bit) {
    std::string flipped = file;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    EXPECT_FALSE(without_checksum(flipped)) << bit;
  }
}

}  // namespace
}  // namespace moldau
