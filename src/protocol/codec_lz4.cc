// LZ4 frames as Kafka reads them: one frame of independent blocks, without a dictionary. Like Kafka, this ignores the
// content checksum, the content size and any trailing bytes. We avoid the library's frame decoder because it allocates
// the declared block size, which is 4 MiB for Go clients even with a single record.
#include <lz4.h>
#include <lz4frame.h>
#include <xxhash.h>

#include <algorithm>

#include "base/assert.h"
#include "protocol/codecs.h"

namespace moldau::protocol {

namespace {

constexpr uint32_t frame_magic = 0x184d2204;
constexpr size_t min_lz4_header_bytes = 7;
constexpr size_t lz4_flags_offset = 4;
constexpr std::byte dictionary_flag{0x01};
constexpr std::byte content_checksum_flag{0x04};
constexpr std::byte content_size_flag{0x08};
constexpr std::byte block_checksum_flag{0x10};
constexpr std::byte independent_blocks_flag{0x20};
constexpr uint32_t stored_block_bit = 0x80000000;
constexpr int default_level =
    9;  // Kafka's value for the fast compressor; all other levels select LZ4's high-compression mode

uint32_t load_little_endian(ByteView bytes) {
  uint32_t value;
  std::memcpy(&value, bytes.data(), sizeof value);
  return value;
}

bool has_flag(ByteView frame, std::byte flag) { return (frame[lz4_flags_offset] & flag) != std::byte{0}; }

size_t header_bytes(ByteView frame) { return min_lz4_header_bytes + (has_flag(frame, content_size_flag) ? 8 : 0); }

const char* lz4_header_error(ByteView frame) {
  if (frame.size() < min_lz4_header_bytes) return "the lz4 frame is truncated";
  if (load_little_endian(frame) != frame_magic) return "invalid lz4 frame magic";
  if (has_flag(frame, dictionary_flag)) return "the lz4 frame requires a dictionary";
  if (!has_flag(frame, independent_blocks_flag)) return "the lz4 frame has linked blocks";
  if (frame.size() < header_bytes(frame)) return "the lz4 frame is truncated";
  return nullptr;
}

// Returns the maximum block size declared in the frame header, or null if the version, a reserved bit, the block size
// code or the header checksum is invalid.
std::optional<size_t> declared_block_bytes(ByteView frame) {
  const size_t checksum_offset = header_bytes(frame) - 1;
  const auto checksum =
      static_cast<std::byte>(XXH32(&frame[lz4_flags_offset], checksum_offset - lz4_flags_offset, 0) >> 8);
  const auto flags = std::to_integer<int>(frame[lz4_flags_offset]);
  const auto descriptor = std::to_integer<int>(frame[lz4_flags_offset + 1]);
  if ((flags & 0xc2) != 0x40 || (descriptor & 0xcf) != 0x40 || frame[checksum_offset] != checksum) return std::nullopt;
  return size_t{64 * 1024} << (2 * ((descriptor >> 4) - LZ4F_max64KB));
}

class Lz4Decompressor : public Decompressor {
 public:
  explicit Lz4Decompressor(ByteView frame) : frame_(frame) { error_ = read_header(); }

  result<size_t, CompressionError> read(MutableByteView to) override {
    while (block_.empty() && !is_finished_) {
      if (error_ != nullptr) return fail(CompressionError{error_});
      error_ = read_block(to);
    }
    return consume_into(block_, to);
  }

 private:
  static constexpr const char* malformed = "invalid lz4 frame";
  static constexpr const char* truncated = "the lz4 frame is truncated";

  // This function and the next two return an error message, or null on success.
  const char* read_header() {
    if (const char* error = lz4_header_error(frame_)) return error;
    const auto declared = declared_block_bytes(frame_);
    if (!declared) return malformed;
    max_block_bytes_ = *declared;
    rest_ = frame_.subspan(header_bytes(frame_));
    return nullptr;
  }

  const char* read_block(MutableByteView to) {
    if (rest_.size() < sizeof(uint32_t)) return truncated;
    const uint32_t block_header = load_little_endian(rest_);
    const size_t size = block_header & ~stored_block_bit;
    if (size > max_block_bytes_) return malformed;
    const bool has_checksum = has_flag(frame_, size == 0 ? content_checksum_flag : block_checksum_flag);
    const size_t framed_size = size + sizeof block_header * (has_checksum ? 2 : 1);
    if (rest_.size() < framed_size) return truncated;
    is_finished_ = size == 0;
    if (is_finished_) return nullptr;
    const ByteView block = rest_.subspan(sizeof block_header, size);
    if (has_checksum && load_little_endian(rest_.subspan(sizeof block_header + size)) != XXH32(block.data(), size, 0))
      return malformed;
    rest_ = rest_.subspan(framed_size);
    if ((block_header & stored_block_bit) == 0) return decompress_block(block, to);
    block_ = block;
    return nullptr;
  }

  // An LZ4 block does not store its decompressed size, so the output buffer is sized from the maximum compression ratio
  // of 255. The actual ratio is usually far lower, so try a buffer small enough to be reused first.
  const char* decompress_block(ByteView block, MutableByteView to) {
    const size_t max_bytes = std::min(max_block_bytes_, 255 * block.size());
    const bool may_fit_cached_buffer = max_bytes > max_recycled_bytes && block.size() < max_recycled_bytes / 2;
    if (may_fit_cached_buffer && decompress_into(block, buffer_->resize(max_recycled_bytes))) return nullptr;
    return decompress_into(block, max_bytes <= to.size() ? to.first(max_bytes) : buffer_->resize(max_bytes))
               ? nullptr
               : malformed;
  }

  bool decompress_into(ByteView block, MutableByteView out) {
    const int size =
        LZ4_decompress_safe(reinterpret_cast<const char*>(block.data()), reinterpret_cast<char*>(out.data()),
                            static_cast<int>(block.size()), static_cast<int>(out.size()));
    if (size >= 0) block_ = out.first(static_cast<size_t>(size));
    return size >= 0;
  }

  ByteView frame_;
  ByteView rest_;
  size_t max_block_bytes_ = 0;
  BlockBuffer buffer_;
  ByteView block_;  // decompressed bytes not yet returned
  bool is_finished_ = false;
  const char* error_ = nullptr;
};

}  // namespace

std::unique_ptr<Decompressor> open_lz4(ByteView compressed) { return std::make_unique<Lz4Decompressor>(compressed); }

Bytes fix_lz4_header_checksum(ByteView frame) {
  if (lz4_header_error(frame) != nullptr) return to_bytes(frame);
  LZ4F_preferences_t preferences{};
  preferences.frameInfo.blockSizeID = static_cast<LZ4F_blockSizeID_t>(std::to_integer<int>(frame[5]) >> 4 & 7);
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;
  if (has_flag(frame, content_checksum_flag)) preferences.frameInfo.contentChecksumFlag = LZ4F_contentChecksumEnabled;
  if (has_flag(frame, block_checksum_flag)) preferences.frameInfo.blockChecksumFlag = LZ4F_blockChecksumEnabled;
  LZ4F_cctx* context = nullptr;
  MOLDAU_ASSERT(!LZ4F_isError(LZ4F_createCompressionContext(&context, LZ4F_VERSION)));
  Bytes fixed(LZ4F_HEADER_SIZE_MAX);
  const size_t size = LZ4F_compressBegin(context, fixed.data(), fixed.size(), &preferences);
  LZ4F_freeCompressionContext(context);
  if (LZ4F_isError(size)) return to_bytes(frame);
  fixed.resize(size);
  const ByteView blocks = frame.subspan(header_bytes(frame));
  fixed.insert(fixed.end(), blocks.begin(), blocks.end());
  return fixed;
}

Bytes compress_lz4(ByteView bytes, std::optional<int> level) {
  LZ4F_preferences_t preferences{};
  preferences.frameInfo.blockSizeID = LZ4F_max64KB;
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;
  const int effective_level = level.value_or(default_level);
  preferences.compressionLevel =
      effective_level == default_level ? 0 : std::clamp(effective_level, 1, LZ4F_compressionLevel_max());
  Bytes out(LZ4F_compressFrameBound(bytes.size(), &preferences));
  const size_t size = LZ4F_compressFrame(out.data(), out.size(), bytes.data(), bytes.size(), &preferences);
  MOLDAU_ASSERT(!LZ4F_isError(size));
  out.resize(size);
  return out;
}

}  // namespace moldau::protocol
