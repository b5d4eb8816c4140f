// The codecs behind protocol/compression.h, one source each. Internal to protocol/.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "protocol/compression.h"
#include "protocol/recycled.h"

namespace moldau::protocol {

// For decompressed blocks. The codecs of a thread share one.
inline constexpr size_t recycled_max_bytes = 1 << 20;
using BlockBuffer = Recycled<ScratchBuffer<recycled_max_bytes>>;

// Moves as many bytes as fit from the front of `from`, unless they were decompressed in place. Returns their number.
inline size_t move_front(ByteView& from, MutableByteView to) {
  const size_t count = std::min(from.size(), to.size());
  if (from.data() != to.data()) std::copy_n(from.begin(), count, to.begin());
  from = from.subspan(count);
  return count;
}

std::unique_ptr<Decompressor> open_gzip(ByteView compressed);
std::unique_ptr<Decompressor> open_snappy(ByteView compressed, size_t max_buffer_bytes);
std::unique_ptr<Decompressor> open_lz4(ByteView compressed);
std::unique_ptr<Decompressor> open_zstd(ByteView compressed, size_t max_buffer_bytes);

// The decompressed size that the first frame claims; 0 if it claims none.
size_t declared_zstd_bytes(ByteView compressed);

// Corrects the header checksum of an LZ4 frame: the oldest clients computed it wrongly, and magic 0 requires that
// (KIP-57).
Bytes with_right_lz4_header(ByteView frame);

Bytes compress_gzip(ByteView bytes, std::optional<int> level);
Bytes compress_snappy(ByteView bytes);
Bytes compress_lz4(ByteView bytes, std::optional<int> level);
Bytes compress_zstd(ByteView bytes, std::optional<int> level);

}  // namespace moldau::protocol
