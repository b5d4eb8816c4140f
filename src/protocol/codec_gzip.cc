// The gzip codec (RFC 1952), implemented with zlib. Like Java's GZIPInputStream, the decompressor accepts concatenated
// gzip members and ignores trailing bytes that do not start another member.
#include <zlib.h>

#include <algorithm>
#include <limits>

#include "base/assert.h"
#include "protocol/codecs.h"

namespace moldau::protocol {

namespace {

constexpr int gzip_window_bits = 15 + 16;

bool starts_with_gzip_header(ByteView bytes) {
  constexpr std::byte start[] = {std::byte{0x1f}, std::byte{0x8b}, std::byte{8}};
  return bytes.size() > std::size(start) && std::ranges::equal(bytes.first(std::size(start)), start);
}

struct Inflater {
  Inflater() { MOLDAU_ASSERT(inflateInit2(&stream, gzip_window_bits) == Z_OK); }
  ~Inflater() { inflateEnd(&stream); }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;
  static bool should_retain() { return true; }  // the inflate state never exceeds 40 KiB

  z_stream stream{};
};

class Deflater {
 public:
  Deflater() = default;
  ~Deflater() { deflateEnd(&stream_); }
  Deflater(const Deflater&) = delete;
  Deflater& operator=(const Deflater&) = delete;
  static bool should_retain() { return true; }  // the deflate state is about 260 KiB at every level

  z_stream& begin(int level) {
    if (level_ == level) {
      deflateReset(&stream_);
    } else {
      deflateEnd(&stream_);
      MOLDAU_ASSERT(deflateInit2(&stream_, level, Z_DEFLATED, gzip_window_bits, 8, Z_DEFAULT_STRATEGY) == Z_OK);
      level_ = level;
    }
    return stream_;
  }

 private:
  z_stream stream_{};
  std::optional<int> level_;
};

class GzipDecompressor : public Decompressor {
 public:
  explicit GzipDecompressor(ByteView compressed) : rest_(compressed) { inflateReset(&stream_); }

  result<size_t, CompressionError> read(MutableByteView to) override {
    stream_.next_out = reinterpret_cast<Bytef*>(to.data());
    stream_.avail_out = static_cast<uInt>(std::min<size_t>(to.size(), std::numeric_limits<uInt>::max()));
    const uInt capacity = stream_.avail_out;
    while (stream_.avail_out == capacity && !is_finished_) {
      if (error_ != nullptr) return fail(CompressionError{error_});
      step();
    }
    return capacity - stream_.avail_out;
  }

 private:
  void step() {
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<std::byte*>(rest_.data()));
    stream_.avail_in = static_cast<uInt>(std::min<size_t>(rest_.size(), std::numeric_limits<uInt>::max()));
    const uInt input_bytes = stream_.avail_in;
    const int status = inflate(&stream_, Z_NO_FLUSH);
    rest_ = rest_.subspan(input_bytes - stream_.avail_in);
    if (status == Z_STREAM_END) {
      is_finished_ = !starts_with_gzip_header(rest_);
      if (!is_finished_) inflateReset(&stream_);
    } else if (status != Z_OK) {
      error_ = status == Z_BUF_ERROR ? "the gzip stream is truncated" : "invalid gzip stream";
    }
  }

  ByteView rest_;
  Recycled<Inflater> inflater_;
  z_stream& stream_ = inflater_->stream;
  bool is_finished_ = false;
  const char* error_ = nullptr;
};

}  // namespace

std::unique_ptr<Decompressor> open_gzip(ByteView compressed) { return std::make_unique<GzipDecompressor>(compressed); }

Bytes compress_gzip(ByteView bytes, std::optional<int> level) {
  MOLDAU_ASSERT(bytes.size() <= std::numeric_limits<uInt>::max());
  const Recycled<Deflater> deflater;
  z_stream& stream = deflater->begin(level.value_or(Z_DEFAULT_COMPRESSION));
  Bytes out(deflateBound(&stream, bytes.size()));
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<std::byte*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  MOLDAU_ASSERT(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  out.resize(stream.total_out);
  return out;
}

}  // namespace moldau::protocol
