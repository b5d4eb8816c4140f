// The envelope of every object of a restore point but its packs: a format version, then the contents in zstd. Pure.
#pragma once

#include <string>

#include "protocol/reader.h"
#include "protocol/writer.h"

namespace moldau::tiers {

[[nodiscard]] Bytes wrap_object(ByteView contents);
[[nodiscard]] result<Bytes, std::string> unwrap_object(ByteView object);
// Whether a newer release wrote an object whose checksum matches.
[[nodiscard]] bool is_object_too_new(ByteView object);

template <class Items, class WriteItem>
void write_list(protocol::Writer& writer, const Items& items, WriteItem write_item) {
  writer.unsigned_varlong(std::ranges::size(items));
  for (const auto& item : items) write_item(item);
}

// Stops at the reader's first error. Every item takes at least one byte.
template <class ReadItem>
void read_list(protocol::Reader& reader, ReadItem read_item) {
  for (uint64_t count = reader.unsigned_varlong(); count > 0 && !reader.failed(); --count) read_item();
}

// Reads a number that is not negative, and leaves room for arithmetic.
[[nodiscard]] int64_t read_bounded(protocol::Reader& reader, int64_t max = INT64_MAX / 4);

}  // namespace moldau::tiers
