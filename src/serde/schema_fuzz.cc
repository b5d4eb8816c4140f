// The input is a digit for the format, a schema, a line break, and a payload. What decodes must be valid JSON; the
// payload is also tried as JSON to encode.
#include "base/assert.h"
#include "base/human_readable.h"
#include "serde/connect_json.h"
#include "serde/json_node.h"
#include "serde/protobuf_json.h"
#include "serde/schema.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace moldau;
  using namespace moldau::serde;
  constexpr size_t max_bytes = 64 << 10;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const size_t end = input.find('\n', 1);
  if (end == std::string_view::npos) return 0;
  const std::string_view payload = input.substr(end + 1);
  (void)protobuf_field_numbers(as_bytes(payload));
  (void)read_connect_json(as_bytes(payload), max_bytes);
  const CompiledSchema schema =
      compile_schema({.format = static_cast<Format>(data[0] % 3), .text = std::string(input.substr(1, end - 1))});
  if (!schema) return 0;
  const auto decode = [&schema](ByteView bytes, bool is_framed) {
    const auto document = (*schema)->decode({.bytes = bytes, .is_framed = is_framed}, max_bytes);
    if (!document) return;
    const auto parsed = parse_json(document->json, SIZE_MAX);
    MOLDAU_ASSERT(parsed || parsed.error().ends_with("too deep"));
    MOLDAU_ASSERT(printable(document->json) == document->json);
    (void)(*schema)->encode(document->json, {}, is_framed, max_bytes);
  };
  for (const bool is_framed : {false, true}) {
    decode(as_bytes(payload), is_framed);
    if (const auto bytes = (*schema)->encode(payload, {}, is_framed, max_bytes)) decode(*bytes, is_framed);
  }
  return 0;
}
