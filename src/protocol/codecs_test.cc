// Frames that declare oversized blocks or windows, and the reuse of contexts and buffers.
#include "protocol/codecs.h"

#include <gtest/gtest.h>
#include <lz4frame.h>
#include <malloc.h>
#include <zstd.h>

namespace moldau::protocol {
namespace {

// The heap usage, including allocations by the C libraries. Always constant in sanitizer builds.
int64_t heap_bytes() {
  const auto heap = mallinfo2();
  return static_cast<int64_t>(heap.uordblks + heap.hblkhd);
}

Bytes numbered_lines(size_t size, int first = 0) {
  std::string text;
  for (int i = first; text.size() < size; ++i) text += std::to_string(i % 997) + std::string(200, '.');
  return to_bytes(text.substr(0, size));
}

// Builds an LZ4 frame that declares a 4 MiB block size.
Bytes streamed_lz4(ByteView bytes, LZ4F_blockChecksum_t checksums = LZ4F_noBlockChecksum) {
  LZ4F_preferences_t preferences{};
  preferences.frameInfo.blockSizeID = LZ4F_max4MB;
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;
  preferences.frameInfo.blockChecksumFlag = checksums;
  preferences.autoFlush = 1;
  LZ4F_cctx* context = nullptr;
  LZ4F_createCompressionContext(&context, LZ4F_VERSION);
  Bytes out(LZ4F_compressFrameBound(bytes.size(), &preferences));
  size_t size = LZ4F_compressBegin(context, out.data(), out.size(), &preferences);
  size += LZ4F_compressUpdate(context, &out[size], out.size() - size, bytes.data(), bytes.size(), nullptr);
  size += LZ4F_compressEnd(context, &out[size], out.size() - size, nullptr);
  LZ4F_freeCompressionContext(context);
  out.resize(size);
  return out;
}

// Builds a zstd frame that declares a window size but no content size.
Bytes streamed_zstd(ByteView bytes, int window_log) {
  ZSTD_CCtx* context = ZSTD_createCCtx();
  ZSTD_CCtx_setParameter(context, ZSTD_c_windowLog, window_log);
  ZSTD_CCtx_setParameter(context, ZSTD_c_contentSizeFlag, 0);
  Bytes out(ZSTD_compressBound(bytes.size()));
  out.resize(ZSTD_compress2(context, out.data(), out.size(), bytes.data(), bytes.size()));
  ZSTD_freeCCtx(context);
  // Restore the declared window size, which libzstd reduced to fit the content.
  out[5] = static_cast<std::byte>((window_log - 10) << 3);
  return out;
}

std::vector<std::pair<Codec, Bytes>> all_framings(ByteView bytes) {
  return {{Codec::gzip, compress(Codec::gzip, bytes)}, {Codec::snappy, compress(Codec::snappy, bytes)},
          {Codec::lz4, streamed_lz4(bytes)},           {Codec::lz4, streamed_lz4(bytes, LZ4F_blockChecksumEnabled)},
          {Codec::zstd, compress(Codec::zstd, bytes)}, {Codec::zstd, streamed_zstd(bytes, 16)},
          {Codec::zstd, streamed_zstd(bytes, 27)}};
}

bool round_trips(Codec codec, ByteView compressed, ByteView bytes) {
  const auto decompressed = decompress(codec, compressed, 64 << 20);
  return decompressed && equal(*decompressed, bytes);
}

TEST(Codecs, second_batch_reuses_context_and_buffer) {
  for (const size_t size : {300U, 170'000U})
    for (const auto& [codec, compressed] : all_framings(numbered_lines(size)))
      for (const bool is_second : {false, true}) {
        const int64_t before = heap_bytes();
        const auto source = open_decompressor(codec, compressed);
        std::byte to[1000];
        size_t total = 0;
        for (auto bytes_read = source->read(to); bytes_read && *bytes_read > 0; bytes_read = source->read(to))
          total += *bytes_read;
        EXPECT_EQ(total, size);
        if (is_second) EXPECT_LT(heap_bytes() - before, 4096) << codec_name(codec) << " " << size;
      }
}

TEST(Codecs, oversized_buffers_are_not_retained) {
  const Bytes bytes = numbered_lines(5 << 20);
  const int64_t before = heap_bytes();
  for (const auto& [codec, compressed] : all_framings(bytes))
    EXPECT_TRUE(round_trips(codec, compressed, bytes)) << codec_name(codec);
  EXPECT_LT(heap_bytes() - before, 3 << 20);
}

TEST(Codecs, an_error_does_not_affect_the_next_batch) {
  const Bytes bytes = numbered_lines(20'000);
  for (const auto& [codec, compressed] : all_framings(bytes))
    for (size_t position = 0; position < compressed.size(); position += 3) {
      Bytes corrupted = compressed;
      corrupted[position] ^= std::byte{0x55};
      (void)decompress(codec, corrupted, 1 << 20);
      ASSERT_TRUE(round_trips(codec, compressed, bytes)) << codec_name(codec) << " " << position;
    }
}

TEST(Codecs, decompressors_can_be_interleaved_on_one_thread) {
  const Bytes bytes = numbered_lines(200'000);
  const Bytes other = numbered_lines(200'000, 500);
  for (const auto& [codec, compressed] : all_framings(bytes)) {
    const auto source = open_decompressor(codec, compressed);
    Bytes decompressed;
    std::byte to[30'000];
    for (auto bytes_read = source->read(to); bytes_read && *bytes_read > 0; bytes_read = source->read(to)) {
      decompressed.insert(decompressed.end(), to, to + *bytes_read);
      EXPECT_TRUE(round_trips(codec, compress(codec, other), other));
    }
    EXPECT_TRUE(equal(decompressed, bytes)) << codec_name(codec);
  }
}

TEST(Codecs, compression_does_not_depend_on_earlier_batches_or_levels) {
  const Bytes bytes = numbered_lines(10'000);
  for (const Codec codec : {Codec::gzip, Codec::zstd}) {
    const Bytes first = compress(codec, bytes, 1);
    (void)compress(codec, numbered_lines(20'000, 7), 1);
    EXPECT_EQ(compress(codec, bytes, 1), first);
    EXPECT_NE(compress(codec, bytes, 9), first);
    EXPECT_EQ(compress(codec, bytes, 1), first);
  }
}

// liblz4 accepts a match with offset 0, which copies output bytes that have not been written yet.
TEST(Codecs, lz4_match_cannot_leak_stale_buffer_contents) {
  const Bytes frame = from_hex(
      "04224d18604082"
      "12000000"
      "1f61000040"
      "c0626262626262626262626262"
      "00000000");
  for (const size_t size : {100U, 10'000U}) {
    Bytes to(size, std::byte{'s'});
    std::ranges::fill(BlockBuffer()->resize(10'000), std::byte{'s'});
    const auto bytes_read = open_decompressor(Codec::lz4, frame)->read(to);
    if (bytes_read) EXPECT_FALSE(as_text(to).substr(0, *bytes_read).contains('s'));
  }
}

TEST(Codecs, zstd_rejects_window_above_kafka_limit) {
  EXPECT_FALSE(decompress(Codec::zstd, streamed_zstd(numbered_lines(300), 28), 1 << 20).has_value());
}

TEST(Codecs, zstd_reports_content_size_only_if_declared) {
  const Bytes bytes = numbered_lines(300);
  EXPECT_EQ(declared_zstd_bytes(compress(Codec::zstd, bytes)), 300U);
  EXPECT_EQ(declared_zstd_bytes(streamed_zstd(bytes, 21)), 0U);
  EXPECT_EQ(declared_zstd_bytes(bytes), 0U);
}

TEST(Codecs, zstd_rejects_frame_shorter_than_declared) {
  const auto frame = [](std::string size) { return from_hex("28b52ffda0" + size + "28000068656c6c6f010000"); };
  EXPECT_TRUE(decompress(Codec::zstd, frame("05000000"), 1 << 20).has_value());
  EXPECT_FALSE(decompress(Codec::zstd, frame("00000200"), 1 << 20).has_value());
}

}  // namespace
}  // namespace moldau::protocol
