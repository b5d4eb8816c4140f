// Feeds arbitrary bytes to the SCRAM and PLAIN servers and to the SCRAM client. Nothing may crash, and no exchange may
// succeed. Messages are separated by 0xFF.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "security/sasl/plain.h"
#include "security/sasl/scram.h"

namespace {

using namespace moldau::sasl;

std::vector<std::string_view> split(std::string_view input) {
  std::vector<std::string_view> messages;
  while (true) {
    const size_t end = input.find('\xff');
    messages.push_back(input.substr(0, end));
    if (end == std::string_view::npos) return messages;
    input.remove_prefix(end + 1);
  }
}

const ScramUser& only_user() {
  static const ScramUser user{.identity = {.user = "user", .expires_at_ms = {}},
                              .keys = scram_keys(ScramMechanism::sha256, moldau::Bytes(32), moldau::Bytes(8), 4096)};
  return user;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto messages = split({reinterpret_cast<const char*>(data), size});
  ScramServer scram(
      ScramMechanism::sha256,
      [](const std::string& name, bool) { return name == "user" ? std::optional(only_user()) : std::nullopt; },
      {"secret"});
  for (const std::string_view message : messages) {
    const auto step = scram.step(moldau::as_bytes(message));
    if (!step) break;
    MOLDAU_ASSERT(!step->identity);
  }
  PlainServer plain([](const std::string&, std::string_view) { return false; });
  MOLDAU_ASSERT(!plain.step(moldau::as_bytes(messages.front())));

  ScramClient client(ScramMechanism::sha512, "user", "password");
  (void)client.step({});
  for (const std::string_view message : messages) {
    const auto step = client.step(moldau::as_bytes(message));
    if (!step) break;
    MOLDAU_ASSERT(!step->is_done);
  }
  return 0;
}
