// The codecs of record batches, with Kafka's framing: gzip, Snappy in xerial's stream format, LZ4 frames, zstd.
//
// A decompressor is a stream: it returns at most as many bytes as requested and buffers no more than one block, so the
// caller can stop a decompression bomb. Decompressors accept and reject the same data as Kafka's (see
// docs/internals/compression.md). A decompressor is not thread-safe, but may move between threads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace moldau::protocol {

enum class Codec : uint8_t { none = 0, gzip = 1, snappy = 2, lz4 = 3, zstd = 4 };

// The names used in `compression.type`: none (or uncompressed), gzip, snappy, lz4, zstd.
[[nodiscard]] std::string_view codec_name(Codec codec);
[[nodiscard]] std::optional<Codec> parse_codec(std::string_view name);
// Extracts the codec from a batch's attributes. Returns null for the undefined codec ids 5, 6 and 7.
[[nodiscard]] std::optional<Codec> codec_of_attributes(int16_t attributes);

struct CompressionError {
  std::string_view message;   // a static string
  bool is_too_large = false;  // the data may be valid, but needs more memory than allowed
};

class Decompressor {
 public:
  virtual ~Decompressor() = default;
  // Writes at least one byte to `to`, which must not be empty, and returns the byte count; 0 at the end of the data.
  // Errors are sticky.
  [[nodiscard]] virtual result<size_t, CompressionError> read(MutableByteView to) = 0;
};

// `compressed` must outlive the decompressor, which reports errors only from read(). Reading fails if a Snappy block or
// zstd window, whose size the producer controls, would need more than `max_buffer_bytes`.
[[nodiscard]] std::unique_ptr<Decompressor> open_decompressor(Codec codec, ByteView compressed,
                                                              size_t max_buffer_bytes = SIZE_MAX);

// Decompresses everything; fails if the result exceeds `max_bytes`.
[[nodiscard]] result<Bytes, CompressionError> decompress(Codec codec, ByteView compressed, size_t max_bytes);

// `level` as in compression.gzip.level, .lz4.level and .zstd.level; null for Kafka's defaults (-1, 9, 3).
[[nodiscard]] Bytes compress(Codec codec, ByteView bytes, std::optional<int> level = std::nullopt);

}  // namespace moldau::protocol
