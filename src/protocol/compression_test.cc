// Malicious input and small reads. The golden vectors check compatibility with Kafka.
#include "protocol/compression.h"

#include <gtest/gtest.h>

namespace moldau::protocol {
namespace {

constexpr Codec codecs[] = {Codec::gzip, Codec::snappy, Codec::lz4, Codec::zstd};

Bytes sample(size_t size) {
  Bytes bytes(size);
  uint32_t state = 1;
  for (size_t i = 0; i < size; ++i) {
    if (i % 50 < 10) state = state * 1664525 + 1013904223;
    bytes[i] = static_cast<std::byte>(state >> 24);
  }
  return bytes;
}

TEST(Compression, round_trips_data_of_any_size) {
  for (const Codec codec : codecs)
    for (const size_t size : {size_t{1}, size_t{100}, size_t{32768}, size_t{65536}, size_t{65537}, size_t{1'000'000}}) {
      const Bytes bytes = sample(size);
      const auto decompressed = decompress(codec, compress(codec, bytes), size);
      ASSERT_TRUE(decompressed.has_value()) << codec_name(codec) << " " << size << ": " << decompressed.error().message;
      EXPECT_EQ(*decompressed, bytes) << codec_name(codec) << " " << size;
    }
}

TEST(Compression, supports_small_reads) {
  const Bytes bytes = sample(100'000);
  for (const Codec codec : codecs) {
    const Bytes compressed = compress(codec, bytes);
    const auto source = open_decompressor(codec, compressed);
    Bytes decompressed;
    std::byte step[7];
    while (true) {
      const auto bytes_read = source->read(step);
      ASSERT_TRUE(bytes_read.has_value());
      if (*bytes_read == 0) break;
      decompressed.insert(decompressed.end(), step, step + *bytes_read);
    }
    EXPECT_EQ(decompressed, bytes) << codec_name(codec);
    EXPECT_EQ(*source->read(step), 0U) << "EOF is sticky";
  }
}

TEST(Compression, every_truncation_is_a_permanent_error) {
  const Bytes bytes = sample(3000);
  for (const Codec codec : {Codec::gzip, Codec::lz4, Codec::zstd}) {
    const Bytes compressed = compress(codec, bytes);
    for (size_t length = 1; length < compressed.size(); length += 13) {
      const auto source = open_decompressor(codec, ByteView(compressed).first(length));
      Bytes to(4096);
      auto bytes_read = source->read(to);
      while (bytes_read && *bytes_read > 0) bytes_read = source->read(to);
      EXPECT_FALSE(bytes_read.has_value()) << codec_name(codec) << " truncated to " << length;
      EXPECT_FALSE(source->read(to).has_value());
    }
  }
}

TEST(Compression, decompression_fails_above_the_size_limit) {
  const Bytes zeros(10'000'000);
  for (const Codec codec : codecs) {
    const Bytes compressed = compress(codec, zeros);
    EXPECT_FALSE(decompress(codec, compressed, zeros.size() - 1).has_value()) << codec_name(codec);
    EXPECT_TRUE(decompress(codec, compressed, zeros.size()).has_value()) << codec_name(codec);
  }
}

TEST(Compression, a_snappy_block_may_not_claim_an_impossible_size) {
  // A varint that claims 1 GiB, followed by four bytes.
  EXPECT_FALSE(decompress(Codec::snappy, from_hex("808080800400000000"), size_t{1} << 31).has_value());
}

TEST(Compression, codec_names_match_compression_type_config) {
  for (const Codec codec : codecs) EXPECT_EQ(parse_codec(codec_name(codec)), codec);
  EXPECT_EQ(parse_codec("uncompressed"), Codec::none);
  EXPECT_EQ(parse_codec("brotli"), std::nullopt);
  EXPECT_EQ(codec_of_attributes(5), std::nullopt);
  EXPECT_EQ(codec_of_attributes(0x58 | 4), Codec::zstd);
}

}  // namespace
}  // namespace moldau::protocol
