// The codecs behind protocol/compression.h, one source each. Internal to protocol/.
#pragma once

#include <memory>
#include <optional>

#include "base/bytes.h"
#include "protocol/compression.h"

namespace moldau::protocol {

std::unique_ptr<Decompressor> open_gzip(ByteView compressed);
std::unique_ptr<Decompressor> open_snappy(ByteView compressed, size_t max_buffer_bytes);
std::unique_ptr<Decompressor> open_lz4(ByteView compressed);
std::unique_ptr<Decompressor> open_zstd(ByteView compressed, size_t max_buffer_bytes);

// Corrects the header checksum of an LZ4 frame: the oldest clients computed it wrongly, and magic 0 requires that
// (KIP-57).
Bytes with_right_lz4_header(ByteView frame);

Bytes compress_gzip(ByteView bytes, std::optional<int> level);
Bytes compress_snappy(ByteView bytes);
Bytes compress_lz4(ByteView bytes, std::optional<int> level);
Bytes compress_zstd(ByteView bytes, std::optional<int> level);

}  // namespace moldau::protocol
