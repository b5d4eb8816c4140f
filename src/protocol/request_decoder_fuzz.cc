// Decodes arbitrary bytes as any request type and version. Re-encoding any message that decodes must be stable.
#include <cstdlib>

#include "base/assert.h"
#include "protocol/json/message_types.h"
#include "protocol/reader.h"

using namespace moldau;
using namespace moldau::protocol;

// The first two bytes select the message and the version; the rest is its body. Also covers headers and log records,
// which are untrusted too.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const auto types = message_types();
  const MessageType& type = *types[(data[0] | (data[1] & 1) << 8) % types.size()].type;
  const VersionRange versions = type.valid_versions;
  const auto version = static_cast<int16_t>(versions.min + (data[1] >> 1) % (versions.max - versions.min + 1));
  const ByteView body(reinterpret_cast<const std::byte*>(data) + 2, size - 2);

  Reader reader(body);
  const auto first_pass = type.reencode(reader, version);
  if (!first_pass) {
    MOLDAU_ASSERT(!first_pass.error().to_string().empty());
    return 0;
  }
  Reader second_reader(*first_pass);
  const auto second_pass = type.reencode(second_reader, version);
  MOLDAU_ASSERT(second_pass.has_value());
  MOLDAU_ASSERT(*second_pass == *first_pass);
  MOLDAU_ASSERT(second_reader.remaining() == 0);
  return 0;
}
