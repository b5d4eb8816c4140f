#include "base/sidecar.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace moldau {
namespace {

std::string checksummed(std::string_view text) {
  return fmt::format("{}crc32c={:08x}\n", text, crc32c(as_bytes(text)));
}

TEST(Sidecar, takes_every_bit_flip_and_truncation_for_corruption) {
  const std::string file = encode_sidecar("seal", "offset 42\n");
  EXPECT_EQ(decode_sidecar("seal", file), "offset 42\n");
  for (size_t size = 0; size < file.size(); ++size) EXPECT_FALSE(decode_sidecar("seal", file.substr(0, size))) << size;
  for (size_t bit = 0; bit < file.size() * 8; ++bit) {
    std::string flipped = file;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    EXPECT_FALSE(decode_sidecar("seal", flipped) || is_sidecar_too_new(flipped)) << bit;
  }
}

TEST(Sidecar, reads_every_version_that_allows_this_reader) {
  for (const std::string_view header : {"", "version 0\n", "moldau seal 1 1\n", "moldau seal 7 1 more\n"}) {
    const std::string file = checksummed(fmt::format("{}offset 42\n", header));
    EXPECT_EQ(decode_sidecar("seal", file), "offset 42\n") << header;
    EXPECT_FALSE(is_sidecar_too_new(file)) << header;
  }
  EXPECT_FALSE(decode_sidecar("seal", checksummed("moldau manifest 1 1\n")));
}

TEST(Sidecar, tells_a_newer_format_from_corruption) {
  for (const std::string_view header : {"version 1\n", "moldau seal 2 2\n"}) {
    EXPECT_TRUE(is_sidecar_too_new(checksummed(header))) << header;
    EXPECT_FALSE(decode_sidecar("seal", checksummed(header))) << header;
  }
}

}  // namespace
}  // namespace moldau
