// AccessTokens: gets the tokens with which a client logs in by OAUTHBEARER, from an identity provider or from a file.
//
// One object serves all connections of a client; used on one shard. It keeps a token until four fifths of its life have
// passed. As in Kafka, the client proves itself to the provider by its secret or by a signed assertion (RFC 7523).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "oauth/settings.h"
#include "oauth/trust.h"
#include "runtime/environment.h"
#include "runtime/signal.h"
#include "sasl/jaas.h"

namespace moldau::oauth {

// A token that the client signs itself: the keys sasl.oauthbearer.assertion.*.
struct AssertionSettings {
  std::string file;  // holds a ready one; empty: it is made from the rest
  std::string template_file;
  std::string algorithm = "RS256";
  std::string private_key_file;
  std::string private_key_passphrase;
  std::optional<std::string> audience;
  std::optional<std::string> issuer;
  std::optional<std::string> subject;
  int64_t expires_s = 300;
  int64_t begins_s = 60;  // before now, for clocks that differ
  bool has_id = false;
};

struct TokenSettings {
  enum class Grant { client_secret, client_assertion, jwt_bearer };

  std::string url;  // sasl.oauthbearer.token.endpoint.url; a file: holds a ready token
  Grant grant = Grant::client_secret;
  std::string client_id;
  std::string client_secret;
  std::string scope;
  bool encodes_header = false;  // sasl.oauthbearer.header.urlencode
  AssertionSettings assertion;
  Trust trust;  // for https
  int64_t connect_timeout_ms = 10'000;
  int64_t read_timeout_ms = 10'000;
  int64_t retry_backoff_ms = 100;
  int64_t retry_backoff_max_ms = 10'000;  // as in Kafka, also the time after which there is no further try
};
// From the keys sasl.oauthbearer.* and the options of OAuthBearerLoginModule, which are older.
[[nodiscard]] result<TokenSettings, std::string> read_token_settings(const Settings::Map& given,
                                                                     const sasl::LoginModule& login);

class AccessTokens {
 public:
  AccessTokens(runtime::Environment& environment, TokenSettings settings)
      : environment_(environment), settings_(std::move(settings)) {}

  // The error names the key that matters, and has no secret.
  [[nodiscard]] runtime::task<result<std::string, std::string>> token();

 private:
  struct Refusal {
    std::string reason;
    bool is_final = false;  // the same request will fail again
  };
  [[nodiscard]] runtime::task<result<std::string, std::string>> get();
  [[nodiscard]] runtime::task<result<std::string, Refusal>> ask(const runtime::WebRequest& request);
  [[nodiscard]] runtime::task<result<runtime::WebRequest, std::string>> make_request();
  [[nodiscard]] runtime::task<result<std::string, std::string>> make_assertion();
  [[nodiscard]] runtime::task<result<std::string, std::string>> read(std::string_view key, std::string path);
  void keep(const std::string& token);

  runtime::Environment& environment_;
  const TokenSettings settings_;
  runtime::Mutex asking_;
  std::string token_;
  int64_t fresh_until_ms_ = 0;  // by the wall clock
};

}  // namespace moldau::oauth
