// Common definitions for all generated message headers: field types, and forward declarations for the codec.
//
// A message is one struct for all versions; its members have Kafka's defaults. Include protocol/reader.h to decode
// messages, protocol/writer.h to encode them, protocol/json/message_types.h to print them.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/uuid.h"
#include "protocol/api_key.h"
#include "protocol/error_code.h"
#include "protocol/records.h"
#include "protocol/version_range.h"

namespace moldau::protocol {

class Reader;
class Writer;

// A tagged field that is unknown in this message version (KIP-482). It is preserved when the message is decoded and
// re-encoded.
struct TaggedField {
  uint32_t tag = 0;
  Bytes data;
  friend bool operator==(const TaggedField&, const TaggedField&) = default;
};

}  // namespace moldau::protocol
