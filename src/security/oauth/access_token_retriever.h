// AccessTokenRetriever: retrieves a client's OAUTHBEARER access tokens from an identity provider or a file (KIP-768).
//
// One instance serves all of a client's connections, on one shard. A token is cached for 80% of its lifetime. As in
// Kafka, the client authenticates to the provider with its client secret or a signed assertion (RFC 7523).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "runtime/environment.h"
#include "runtime/signal.h"
#include "runtime/transfers.h"
#include "security/oauth/settings.h"
#include "security/oauth/truststore.h"
#include "security/sasl/jaas.h"

namespace moldau::oauth {

// A JWT assertion that the client signs itself; configured by sasl.oauthbearer.assertion.*.
struct AssertionSettings {
  std::string file;  // path of a pre-signed assertion; if empty, the assertion is built from the other fields
  std::string template_file;
  std::string algorithm = "RS256";
  std::string private_key_file;
  std::string private_key_passphrase;
  std::optional<std::string> audience;
  std::optional<std::string> issuer;
  std::optional<std::string> subject;
  int64_t expires_s = 300;
  int64_t not_before_s = 60;  // subtracted from now, to allow for clock skew
  bool include_jti = false;
};

struct TokenSettings {
  enum class Grant { client_secret, client_assertion, jwt_bearer };

  std::string url;  // sasl.oauthbearer.token.endpoint.url; a file: URL points to a pre-issued token
  Grant grant = Grant::client_secret;
  std::string client_id;
  std::string client_secret;
  std::string scope;
  bool urlencode_header = false;  // sasl.oauthbearer.header.urlencode
  AssertionSettings assertion;
  TruststoreConfig truststore;  // verifies an https: endpoint
  int64_t connect_timeout_ms = 10'000;
  int64_t read_timeout_ms = 10'000;
  int64_t retry_backoff_ms = 100;
  int64_t retry_backoff_max_ms = 10'000;  // as in Kafka, also the total time limit for retries
};
// Reads the sasl.oauthbearer.* configs, falling back to the older OAuthBearerLoginModule options.
[[nodiscard]] result<TokenSettings, std::string> read_token_settings(const Settings::Map& configs,
                                                                     const sasl::LoginModule& login);

class AccessTokenRetriever {
 public:
  AccessTokenRetriever(runtime::Environment& environment, TokenSettings settings)
      : environment_(environment), settings_(std::move(settings)) {}

  // Returns the cached token, or retrieves a new token if a refresh is due. Errors include the relevant config key and
  // never contain a secret.
  [[nodiscard]] runtime::task<result<std::string, std::string>> token();

 private:
  struct TokenError {
    std::string reason;
    bool is_fatal = false;  // not retriable
  };
  [[nodiscard]] runtime::task<result<std::string, std::string>> retrieve();
  [[nodiscard]] runtime::task<result<std::string, TokenError>> request_token(const runtime::TransferRequest& request);
  [[nodiscard]] runtime::task<result<runtime::TransferRequest, std::string>> make_request(std::string& form);
  [[nodiscard]] runtime::task<result<std::string, std::string>> make_assertion();
  [[nodiscard]] runtime::task<result<std::string, std::string>> read_token_file(std::string_view key, std::string path);
  void cache_token(const std::string& token);

  runtime::Environment& environment_;
  const TokenSettings settings_;
  runtime::Mutex refresh_mutex_;
  std::string token_;
  int64_t refresh_at_ms_ = 0;  // wall-clock time at which the cached token must be refreshed
};

}  // namespace moldau::oauth
