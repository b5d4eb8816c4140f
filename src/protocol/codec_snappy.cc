// Snappy in the stream format of xerial's snappy-java: a 16-byte header (82 'SNAPPY' 00, version, oldest compatible
// version), then chunks, each with a four-byte length and a Snappy block. Data without the header is a single block.
#include <snappy.h>

#include <algorithm>
#include <array>

#include "protocol/codecs.h"

namespace moldau::protocol {

namespace {

constexpr std::array<unsigned char, 8> magic = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
constexpr size_t stream_header_bytes = 16;
constexpr int32_t max_chunk_bytes = 512 << 20;
constexpr size_t block_bytes = 32 * 1024;  // uncompressed data per chunk that we write
// An upper bound on Snappy's compression ratio, used to reject an impossible declared size before allocating memory.
constexpr size_t max_snappy_ratio = 22;

bool starts_with_xerial_header(ByteView bytes) {
  return bytes.size() >= stream_header_bytes && std::memcmp(bytes.data(), magic.data(), magic.size()) == 0;
}

class SnappyDecompressor : public Decompressor {
 public:
  SnappyDecompressor(ByteView compressed, size_t max_block_bytes)
      : rest_(compressed), max_block_bytes_(max_block_bytes) {}

  result<size_t, CompressionError> read(MutableByteView to) override {
    while (block_.empty()) {
      MOLDAU_TRY(const bool has_block, next_block());
      if (!has_block) return 0;
    }
    return consume_into(block_, to);
  }

 private:
  result<bool, CompressionError> next_block() {
    if (error_) return fail(CompressionError(*error_));
    if (!started_) {
      started_ = true;
      if (rest_.empty()) return set_error("the snappy data is empty");
      if (!starts_with_xerial_header(rest_)) return uncompress(rest_.size());
    }
    while (starts_with_xerial_header(rest_)) rest_ = rest_.subspan(stream_header_bytes);
    if (rest_.size() < sizeof(int32_t)) return false;
    const auto length = load_be<int32_t>(rest_.data());
    rest_ = rest_.subspan(sizeof length);
    if (length < 0 || length > max_chunk_bytes) return set_error("a snappy chunk has an invalid length");
    if (static_cast<size_t>(length) > rest_.size()) return set_error("the snappy stream ends inside a chunk");
    return uncompress(static_cast<size_t>(length));
  }

  result<bool, CompressionError> uncompress(size_t length) {
    const auto* from = reinterpret_cast<const char*>(rest_.data());
    size_t uncompressed = 0;
    if (!snappy::GetUncompressedLength(from, length, &uncompressed) || uncompressed > length * max_snappy_ratio)
      return set_error("a snappy block declares an invalid size");
    if (uncompressed > max_block_bytes_) return set_error("a snappy block is too large", true);
    const MutableByteView out = buffer_->resize(uncompressed);
    if (!snappy::RawUncompress(from, length, reinterpret_cast<char*>(out.data())))
      return set_error("invalid snappy block");
    block_ = out;
    rest_ = rest_.subspan(length);
    return true;
  }

  result<bool, CompressionError> set_error(const char* message, bool is_too_large = false) {
    error_ = {message, is_too_large};
    return fail(CompressionError(*error_));
  }

  ByteView rest_;
  size_t max_block_bytes_;
  BlockBuffer buffer_;
  ByteView block_;  // decompressed bytes not yet returned
  bool started_ = false;
  std::optional<CompressionError> error_;
};

}  // namespace

std::unique_ptr<Decompressor> open_snappy(ByteView compressed, size_t max_buffer_bytes) {
  return std::make_unique<SnappyDecompressor>(compressed, max_buffer_bytes);
}

Bytes compress_snappy(ByteView bytes) {
  Bytes out(stream_header_bytes);
  std::memcpy(out.data(), magic.data(), magic.size());
  store_be<int32_t>(out.data() + 8, 1);
  store_be<int32_t>(out.data() + 12, 1);
  for (size_t position = 0; position < bytes.size(); position += block_bytes) {
    const ByteView block = bytes.subspan(position, std::min(block_bytes, bytes.size() - position));
    const size_t chunk = out.size();
    out.resize(chunk + sizeof(int32_t) + snappy::MaxCompressedLength(block.size()));
    size_t length = 0;
    snappy::RawCompress(reinterpret_cast<const char*>(block.data()), block.size(),
                        reinterpret_cast<char*>(out.data() + chunk + sizeof(int32_t)), &length);
    store_be(out.data() + chunk, static_cast<int32_t>(length));
    out.resize(chunk + sizeof(int32_t) + length);
  }
  return out;
}

}  // namespace moldau::protocol
