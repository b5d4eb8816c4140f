// Feeds arbitrary bytes as the initial client response, as a token and as a JWKS. The server must never crash or
// authenticate anyone.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "security/sasl/oauthbearer.h"

namespace {

using namespace moldau::sasl;

class EmptyKeyResolver final : public VerificationKeyResolver {
 public:
  [[nodiscard]] std::shared_ptr<const JsonWebKeys> keys() const override { return empty_keys_; }
  void on_unknown_key(std::string_view) override {}

 private:
  std::shared_ptr<const JsonWebKeys> empty_keys_ = std::make_shared<JsonWebKeys>();
};

void assert_authentication_fails(const JwtValidationContext& validation_context, std::string_view message) {
  const auto server = make_oauthbearer_server(validation_context);
  const auto first = server->step(moldau::as_bytes(message));
  if (!first) return;
  MOLDAU_ASSERT(!first->identity && !first->challenge.empty());
  MOLDAU_ASSERT(!server->step(moldau::as_bytes(message)));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  EmptyKeyResolver keys;
  const JwtValidationContext validation_context{
      .key_resolver = keys, .rules = {}, .wall_clock_ms = [] { return int64_t{0}; }};
  assert_authentication_fails(validation_context, input);
  assert_authentication_fails(validation_context, "n,,\1auth=Bearer " + std::string(input) + "\1\1");
  (void)parse_json_web_keys(input);
  return 0;
}
