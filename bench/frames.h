// Reads and writes the frames of Kafka's protocol, for moldau_floor and moldau_load.
#pragma once

#include <algorithm>
#include <cstring>
#include <optional>

#include "protocol/api_table.h"
#include "protocol/reader.h"
#include "protocol/writer.h"
#include "runtime/network.h"

namespace moldau::bench {

using runtime::Connection;
using runtime::task;

inline constexpr int16_t produce_version = 9;  // a flexible version that still uses topic names, not ids
inline constexpr int16_t fetch_version = 12;

// Splits the input of a connection into frames.
class FrameStream {
 public:
  // Reads at most `max_read_bytes` from the connection per call.
  explicit FrameStream(Connection& connection, size_t max_read_bytes = SIZE_MAX)
      : connection_(connection), max_read_bytes_(max_read_bytes), buffer_(256 * 1024) {}

  // Returns the next frame without its length prefix, or nullopt if no complete frame is buffered. The view is valid
  // until the next fill().
  std::optional<ByteView> next_frame() {
    const size_t buffered = end_ - begin_;
    if (buffered < 4) return std::nullopt;
    const auto size = static_cast<size_t>(load_be<int32_t>(buffer_.data() + begin_));
    if (buffered < 4 + size) return std::nullopt;
    const ByteView frame = ByteView(buffer_).subspan(begin_ + 4, size);
    begin_ += 4 + size;
    return frame;
  }

  // Waits for more bytes. Returns false when the connection is closed.
  task<bool> fill() {
    if (begin_ > 0) {
      std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
      end_ -= begin_;
      begin_ = 0;
    }
    if (end_ >= 4) {
      const size_t frame_bytes = 4 + static_cast<size_t>(load_be<int32_t>(buffer_.data()));
      if (buffer_.size() < frame_bytes) buffer_.resize(frame_bytes);
    }
    const MutableByteView free_space = MutableByteView(buffer_).subspan(end_);
    const auto n = co_await connection_.read(free_space.first(std::min(free_space.size(), max_read_bytes_)));
    if (!n || *n == 0) co_return false;
    end_ += *n;
    co_return true;
  }

 private:
  Connection& connection_;
  size_t max_read_bytes_;
  Bytes buffer_;
  size_t begin_ = 0;
  size_t end_ = 0;
};

// Encodes a request with its size and header. The correlation id is at byte 8.
template <class Request>
Bytes request_frame(const Request& request, int16_t version, int32_t correlation_id = 0) {
  protocol::Writer writer;
  const size_t length_position = writer.skip(4);
  writer.int16(static_cast<int16_t>(Request::api_key));
  writer.int16(version);
  writer.int32(correlation_id);
  writer.nullable_string("bench", false, true);
  if (version >= Request::first_flexible_version) writer.unsigned_varint(0);
  protocol::encode(writer, request, version);
  writer.patch_int32(length_position, static_cast<int32_t>(writer.size() - 4));
  return writer.take();
}

// The body of a response frame.
inline ByteView response_body(ByteView frame, bool flexible) { return frame.subspan(flexible ? 5 : 4); }

}  // namespace moldau::bench
