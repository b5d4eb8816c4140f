// Feeds arbitrary responses of an S3 server to their parsers. The input is a status line, header lines, an empty line
// and a body.
#include "base/assert.h"
#include "base/text.h"
#include "objects/s3_responses.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace moldau;
  std::string_view rest(reinterpret_cast<const char*>(data), size);
  const auto take_line = [&rest] {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    return line;
  };
  runtime::TransferResponse response{.status = parse_number<int>(take_line(), 100, 599).value_or(200)};
  for (std::string_view line; !(line = take_line()).empty();)
    response.headers.emplace(line.substr(0, line.find(':')), line.substr(line.find(':') + 1));
  response.body = to_bytes(rest);
  (void)objects::error_code(response);
  (void)objects::explain_response(response, "eu-west-1", 1'700'000'000'000);
  (void)objects::parse_head(response);
  (void)objects::parse_listing(response.body, "prefix/");
  const objects::ByteRange range{.position = 4, .size_bytes = 8};
  if (objects::trim_to_range(response, range)) MOLDAU_ASSERT(response.body.size() <= range.size_bytes);
  return 0;
}
