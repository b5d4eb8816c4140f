// The zstd codec. The decompressor accepts concatenated frames, including skippable frames; any other data after a
// frame is an error.
//
// libzstd's streaming decoder allocates the full window that a frame declares, and a reused decoder's behavior depends
// on the window sizes of earlier frames. ZstdFrameDecoder is therefore a fast path for typical client data, with a
// reused context and buffer. All other data falls back to a new ZstdStreamDecoder, which alone decides whether the data
// is invalid.
#define ZSTD_STATIC_LINKING_ONLY  // for block-by-block decompression
#include <zstd.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "protocol/codecs.h"

namespace moldau::protocol {

namespace {

constexpr int default_zstd_level = 3;

// Whether the decompressed size matches the frame's declared content size. libzstd skips this check if a frame ends
// with an empty block, except in single-pass decompression. Some consumers use that mode and could not read such a
// frame.
bool matches_declared_size(size_t size, unsigned long long declared) {
  return declared == ZSTD_CONTENTSIZE_UNKNOWN || declared == size;
}

class ZstdStreamDecoder : public Decompressor {
 public:
  ZstdStreamDecoder(ByteView compressed, size_t max_window_bytes)
      : rest_(compressed), max_window_bytes_(max_window_bytes), stream_(ZSTD_createDStream()) {
    MOLDAU_ASSERT(stream_ != nullptr);
  }
  ~ZstdStreamDecoder() override { ZSTD_freeDStream(stream_); }
  ZstdStreamDecoder(const ZstdStreamDecoder&) = delete;
  ZstdStreamDecoder& operator=(const ZstdStreamDecoder&) = delete;

  result<size_t, CompressionError> read(MutableByteView to) override {
    while (true) {
      if (error_ != nullptr) return fail(CompressionError{error_});
      // The highest compression levels declare a 128 MiB window regardless of the input size. Only the used part of the
      // window consumes memory, so fail only once the output also exceeds the limit.
      if (output_bytes_ > max_window_bytes_ && ZSTD_sizeof_DStream(stream_) > max_window_bytes_)
        return fail(CompressionError{"the zstd window is too large", true});
      if (rest_.empty() && is_between_frames_) return 0;
      if (is_between_frames_) {
        frame_start_ = output_bytes_;
        declared_bytes_ = ZSTD_getFrameContentSize(rest_.data(), rest_.size());
      }
      ZSTD_inBuffer in{rest_.data(), rest_.size(), 0};
      ZSTD_outBuffer out{to.data(), to.size(), 0};
      const size_t status = ZSTD_decompressStream(stream_, &out, &in);
      if (ZSTD_isError(status)) {
        error_ = "invalid zstd stream";
        continue;
      }
      rest_ = rest_.subspan(in.pos);
      is_between_frames_ = status == 0;
      output_bytes_ += out.pos;
      if (is_between_frames_ && !matches_declared_size(output_bytes_ - frame_start_, declared_bytes_)) {
        error_ = "a zstd frame does not match its declared content size";
        continue;
      }
      if (out.pos > 0) return out.pos;
      if (in.pos == 0 && !is_between_frames_) error_ = "the zstd stream is truncated";
    }
  }

 private:
  ByteView rest_;
  size_t max_window_bytes_;
  size_t output_bytes_ = 0;
  size_t frame_start_ = 0;                 // output position at which the current frame starts
  unsigned long long declared_bytes_ = 0;  // content size of the current frame
  ZSTD_DStream* stream_;
  bool is_between_frames_ = true;
  const char* error_ = nullptr;
};

struct ZstdDecompressionContext {
  ZstdDecompressionContext() { MOLDAU_ASSERT(context != nullptr); }
  static bool should_retain() { return true; }  // never used for streaming, so the context does not grow

  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context{ZSTD_createDCtx(), ZSTD_freeDCtx};
};

struct ZstdCompressionContext {
  ZstdCompressionContext() { MOLDAU_ASSERT(context != nullptr); }
  [[nodiscard]] bool should_retain() const { return ZSTD_sizeof_CCtx(context.get()) <= max_recycled_bytes; }

  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context{ZSTD_createCCtx(), ZSTD_freeCCtx};
};

// Decodes a single valid frame, provided that the used part of its window fits in the recycled buffer.
class ZstdFrameDecoder {
 public:
  ZstdFrameDecoder(ByteView compressed, size_t max_window_bytes)
      : rest_(compressed), max_window_bytes_(max_window_bytes) {}

  // Like Decompressor::read, but returns null if the fast path cannot handle the data.
  std::optional<size_t> read(MutableByteView to) {
    if (!std::exchange(started_, true) && !begin(to)) return std::nullopt;
    while (block_.empty() && !rest_.empty())
      if (!step()) return std::nullopt;
    return consume_into(block_, to);
  }

 private:
  bool begin(MutableByteView to) {
    if (ZSTD_getFrameHeader(&header_, rest_.data(), rest_.size()) != 0 || header_.frameType != ZSTD_frame ||
        header_.windowSize > (1U << ZSTD_WINDOWLOG_LIMIT_DEFAULT) ||
        ZSTD_findFrameCompressedSize(rest_.data(), rest_.size()) != rest_.size())
      return false;
    if (header_.frameContentSize > to.size()) return set_up_window() && !ZSTD_isError(ZSTD_decompressBegin(context()));
    // Single-pass decompression performs fewer checks. Use it only when the output fits in `to`, where libzstd's
    // streaming decoder would also use it, so that both accept the same frames.
    const size_t size = ZSTD_decompressDCtx(context(), to.data(), to.size(), rest_.data(), rest_.size());
    if (ZSTD_isError(size)) return false;
    block_ = to.first(size);
    rest_ = {};
    return true;
  }

  // Sets up the output window. libzstd's streaming decoder uses a ring buffer; this decoder alternates between two
  // buffer halves instead. That permits the same match offsets, but no match can reach the scratch bytes that libzstd
  // writes past its output, which could leak data from another batch.
  bool set_up_window() {
    constexpr size_t gap_bytes = 64;  // the library would treat adjacent halves as one buffer
    constexpr size_t max_typical_ratio = 8;
    const size_t ring_bytes = ZSTD_decodingBufferSize_min(header_.windowSize, header_.frameContentSize);
    if (ring_bytes < header_.frameContentSize && 2 * ring_bytes + gap_bytes <= max_recycled_bytes) {
      const MutableByteView both_halves = buffer_->resize(2 * ring_bytes + gap_bytes);
      half_ = both_halves.first(ring_bytes);
      other_half_ = both_halves.last(ring_bytes);
      return true;
    }
    const size_t size = std::min(ring_bytes, max_recycled_bytes);
    const bool has_content_size = header_.frameContentSize != ZSTD_CONTENTSIZE_UNKNOWN;
    if ((has_content_size ? header_.frameContentSize : max_typical_ratio * rest_.size()) > size) return false;
    half_ = buffer_->resize(size);
    return true;
  }

  // Reads a header, a block or the checksum.
  bool step() {
    if (used_bytes_ > max_window_bytes_) return false;
    if (!other_half_.empty() && used_bytes_ + header_.blockSizeMax > half_.size()) {
      std::swap(half_, other_half_);
      used_bytes_ = 0;
    }
    const size_t input_bytes = ZSTD_nextSrcSizeToDecompress(context());
    if (input_bytes == 0 || input_bytes > rest_.size()) return false;
    const MutableByteView out = half_.subspan(used_bytes_);
    const size_t size = ZSTD_decompressContinue(context(), out.data(), out.size(), rest_.data(), input_bytes);
    if (ZSTD_isError(size)) return false;
    rest_ = rest_.subspan(input_bytes);
    block_ = out.first(size);
    used_bytes_ += size;
    output_bytes_ += size;
    return !rest_.empty() || matches_declared_size(output_bytes_, header_.frameContentSize);
  }

  ZSTD_DCtx* context() { return decoder_->context.get(); }

  ByteView rest_;
  size_t max_window_bytes_;
  Recycled<ZstdDecompressionContext> decoder_;
  BlockBuffer buffer_;
  ZSTD_frameHeader header_{};
  MutableByteView half_;
  MutableByteView other_half_;  // empty if the whole content has to fit into half_
  size_t used_bytes_ = 0;       // bytes written to half_
  ByteView block_;              // decompressed bytes not yet returned
  size_t output_bytes_ = 0;
  bool started_ = false;
};

class ZstdDecompressor : public Decompressor {
 public:
  ZstdDecompressor(ByteView compressed, size_t max_window_bytes)
      : compressed_(compressed),
        max_window_bytes_(max_window_bytes),
        frame_(std::in_place, compressed, max_window_bytes) {}

  result<size_t, CompressionError> read(MutableByteView to) override {
    if (frame_) {
      if (const auto bytes_read = frame_->read(to)) {
        skip_bytes_ += *bytes_read;
        return *bytes_read;
      }
      frame_.reset();
      stream_.emplace(compressed_, max_window_bytes_);
    }
    while (skip_bytes_ > 0) {
      std::byte skipped[4096];
      MOLDAU_TRY(const size_t bytes_read, stream_->read({skipped, std::min(sizeof skipped, skip_bytes_)}));
      if (bytes_read == 0) return fail(CompressionError{"invalid zstd stream"});
      skip_bytes_ -= bytes_read;
    }
    return stream_->read(to);
  }

 private:
  ByteView compressed_;
  size_t max_window_bytes_;
  std::optional<ZstdFrameDecoder> frame_;
  std::optional<ZstdStreamDecoder> stream_;
  size_t skip_bytes_ = 0;  // bytes that the fast path already returned, which the fallback must skip
};

}  // namespace

std::unique_ptr<Decompressor> open_zstd(ByteView compressed, size_t max_buffer_bytes) {
  return std::make_unique<ZstdDecompressor>(compressed, max_buffer_bytes);
}

size_t declared_zstd_bytes(ByteView compressed) {
  const auto size = ZSTD_getFrameContentSize(compressed.data(), compressed.size());
  return size == ZSTD_CONTENTSIZE_UNKNOWN || size == ZSTD_CONTENTSIZE_ERROR ? 0 : size;
}

Bytes compress_zstd(ByteView bytes, std::optional<int> level) {
  Bytes out(ZSTD_compressBound(bytes.size()));
  const Recycled<ZstdCompressionContext> encoder;
  const size_t size = ZSTD_compressCCtx(encoder->context.get(), out.data(), out.size(), bytes.data(), bytes.size(),
                                        level.value_or(default_zstd_level));
  MOLDAU_ASSERT(!ZSTD_isError(size));
  out.resize(size);
  return out;
}

}  // namespace moldau::protocol
