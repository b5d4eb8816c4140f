// The records field of Produce, Fetch and similar messages: complete record batches, as opaque bytes.
//
// A decoded value is a view into the frame, so the frame must outlive the value. When encoding, record data may be
// *deferred*: the writer omits `deferred_bytes` bytes and records the position of that gap in Writer::splices(), so
// that the data can be sent directly from a file.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace moldau::protocol {

struct Records {
  ByteView bytes;
  bool is_null = true;
  uint32_t deferred_bytes = 0;

  Records() = default;
  Records(ByteView view) : bytes(view), is_null(false) {}  // implicit, because records are just bytes
  [[nodiscard]] static Records deferred(uint32_t byte_count) {
    Records records{ByteView{}};
    records.deferred_bytes = byte_count;
    return records;
  }

  [[nodiscard]] size_t size() const { return bytes.size() + deferred_bytes; }
  friend bool operator==(const Records& a, const Records& b) {
    return a.is_null == b.is_null && a.deferred_bytes == b.deferred_bytes && equal(a.bytes, b.bytes);
  }
};

}  // namespace moldau::protocol
