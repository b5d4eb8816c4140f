// Describes why the bytes of a record batch are invalid.
#pragma once

#include <cstdint>
#include <string>

namespace moldau::protocol {

struct BatchError {
  enum class Reason : uint8_t {
    too_short,      // size below the minimum for any batch, or a v2 batch shorter than its header
    unknown_magic,  // neither 0, 1 nor 2
    wrong_crc,
    unknown_codec,
    malformed_codec,  // compressed data that does not decompress
    malformed,        // an invalid record, or a wrong record count
    too_large,        // decompressed size exceeds the caller's limit
  };
  Reason reason = Reason::malformed;
  std::string message;  // human-readable, without a trailing period
};

}  // namespace moldau::protocol
