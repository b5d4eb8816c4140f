// Decodes arbitrary bytes as a metadata record; any record that decodes must survive a round trip.
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "metadata/metadata_record.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace moldau;
  const auto record = metadata::decode_record(std::as_bytes(std::span(data, size)));
  if (!record) return 0;
  const auto round_tripped = metadata::decode_record(metadata::encode_record(*record));
  MOLDAU_ASSERT(round_tripped.has_value());
  return 0;
}
