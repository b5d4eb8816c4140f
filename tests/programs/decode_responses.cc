// Reads lines of the form "API_KEY VERSION HEX", where HEX is a response including its header, and prints each response
// in the JSON format of the golden vectors. If a response cannot be decoded, prints the reason as a JSON string.
#include <boost/json/serialize.hpp>
#include <iostream>
#include <string>

#include "protocol/json/message_types.h"

namespace {

using namespace moldau::protocol;

constexpr int16_t api_versions_key = 18;

boost::json::value decode(int16_t api_key, int16_t version, const std::string& hex) {
  const MessageType* const type = find_message_type(MessageKind::response, api_key);
  if (type == nullptr) return "unknown API";
  // The header is the correlation id plus, in flexible versions, an empty tagged-fields section. ApiVersions always
  // uses response header v0 (KIP-511).
  const size_t header_bytes = version >= type->first_flexible_version && api_key != api_versions_key ? 5 : 4;
  moldau::Bytes body;
  for (size_t at = 2 * header_bytes; at < hex.size(); at += 2)
    body.push_back(static_cast<std::byte>(std::stoi(hex.substr(at, 2), nullptr, 16)));
  Reader reader(body);
  auto json = type->decode_to_json(reader, version);
  if (!json) return "malformed response";
  if (reader.remaining() > 0) return "trailing bytes after the response";
  return *std::move(json);
}

}  // namespace

int main() {
  int16_t api_key = 0;
  int16_t version = 0;
  for (std::string hex; std::cin >> api_key >> version >> hex;)
    std::cout << boost::json::serialize(decode(api_key, version, hex)) << '\n';
}
