#include "tiers/points/encoding.h"

#include <fmt/format.h>

#include "protocol/compression.h"

namespace moldau::tiers {

static constexpr std::byte backup_format_version{1};

Bytes wrap_object(ByteView contents) {
  Bytes object = protocol::compress(protocol::Codec::zstd, contents);
  object.insert(object.begin(), backup_format_version);
  return object;
}

result<Bytes, std::string> unwrap_object(ByteView object) {
  constexpr size_t max_contents_bytes = 1 << 30;
  if (object.empty()) return fail(std::string("it is empty"));
  if (object.front() != backup_format_version)
    return fail(
        fmt::format("it has format {}, which needs a newer version of Moldau", static_cast<int>(object.front())));
  auto contents = protocol::decompress(protocol::Codec::zstd, object.subspan(1), max_contents_bytes);
  if (!contents) return fail(std::string("it cannot be decompressed"));
  return std::move(*contents);
}

bool is_object_too_new(ByteView object) { return !object.empty() && object.front() > backup_format_version; }

int64_t read_bounded(protocol::Reader& reader, int64_t max) {
  const int64_t value = reader.varlong();
  if (value >= 0 && value <= max) return value;
  reader.fail(protocol::DecodeError::Reason::malformed);
  return 0;
}

}  // namespace moldau::tiers
