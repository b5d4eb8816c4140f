// Zigzag varints, as Avro's integers and Confluent's message indexes use them.
#pragma once

#include <cstdint>
#include <optional>
#include <protozero/varint.hpp>

#include "base/bytes.h"

namespace moldau::serde {

// Removes one number from the front of `bytes`. Returns nullopt if there is none.
[[nodiscard]] inline std::optional<int64_t> take_zigzag(ByteView& bytes) {
  const std::string_view text = as_text(bytes);
  const char* next = text.data();
  try {
    const int64_t number = protozero::decode_zigzag64(protozero::decode_varint(&next, text.data() + text.size()));
    bytes = bytes.subspan(static_cast<size_t>(next - text.data()));
    return number;
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
}

inline void append_zigzag(Bytes& bytes, int64_t number) {
  char encoded[protozero::max_varint_length];
  const int size = protozero::add_varint_to_buffer(encoded, protozero::encode_zigzag64(number));
  const ByteView view = as_bytes({encoded, static_cast<size_t>(size)});
  bytes.insert(bytes.end(), view.begin(), view.end());
}

}  // namespace moldau::serde
