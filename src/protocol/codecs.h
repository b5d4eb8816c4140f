// The codec implementations for protocol/compression.h, one per source file. Internal to protocol/.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "protocol/compression.h"
#include "protocol/recycled.h"

namespace moldau::protocol {

// A buffer for decompressed blocks, shared by all codecs on a thread.
inline constexpr size_t max_recycled_bytes = 1 << 20;
using BlockBuffer = Recycled<ScratchBuffer<max_recycled_bytes>>;

// Consumes as many bytes of `from` as fit in `to`, copying them unless they were decompressed in place. Returns the
// byte count.
inline size_t consume_into(ByteView& from, MutableByteView to) {
  const size_t count = std::min(from.size(), to.size());
  if (from.data() != to.data()) std::copy_n(from.begin(), count, to.begin());
  from = from.subspan(count);
  return count;
}

std::unique_ptr<Decompressor> open_gzip(ByteView compressed);
std::unique_ptr<Decompressor> open_snappy(ByteView compressed, size_t max_buffer_bytes);
std::unique_ptr<Decompressor> open_lz4(ByteView compressed);
std::unique_ptr<Decompressor> open_zstd(ByteView compressed, size_t max_buffer_bytes);

// The content size declared by the first frame, or 0 if it declares none.
size_t declared_zstd_bytes(ByteView compressed);

// Fixes the header checksum of an LZ4 frame. Early clients computed it incorrectly, and magic 0 preserves that bug
// (KIP-57).
Bytes fix_lz4_header_checksum(ByteView frame);

Bytes compress_gzip(ByteView bytes, std::optional<int> level);
Bytes compress_snappy(ByteView bytes);
Bytes compress_lz4(ByteView bytes, std::optional<int> level);
Bytes compress_zstd(ByteView bytes, std::optional<int> level);

}  // namespace moldau::protocol
