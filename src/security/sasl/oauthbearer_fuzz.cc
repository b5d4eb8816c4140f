// Feeds arbitrary bytes as the initial client response, as a token and as a JWKS. The server must never crash or
// authenticate anyone.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "security/sasl/oauthbearer.h"

namespace {

using namespace moldau::sasl;

class NoKeys final : public TokenKeys {
 public:
  [[nodiscard]] std::shared_ptr<const JsonWebKeys> keys() const override { return none_; }
  void on_unknown_key(std::string_view) override {}

 private:
  std::shared_ptr<const JsonWebKeys> none_ = std::make_shared<JsonWebKeys>();
};

void must_fail(const OauthbearerAuthority& authority, std::string_view message) {
  const auto server = make_oauthbearer_server(authority);
  const auto first = server->step(moldau::as_bytes(message));
  if (!first) return;
  MOLDAU_ASSERT(!first->identity && !first->challenge.empty());
  MOLDAU_ASSERT(!server->step(moldau::as_bytes(message)));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  NoKeys keys;
  const OauthbearerAuthority authority{.keys = keys, .rules = {}, .wall_clock_ms = [] { return int64_t{0}; }};
  must_fail(authority, input);
  must_fail(authority, "n,,\1auth=Bearer " + std::string(input) + "\1\1");
  (void)parse_json_web_keys(input);
  return 0;
}
