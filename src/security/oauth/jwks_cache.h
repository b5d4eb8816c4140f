// JwksCache: an identity provider's JSON Web Key Set (sasl.oauthbearer.jwks.endpoint.url), refreshed periodically and
// shared by all connections that present that provider's tokens.
//
// The node creates a JwksCache on shard 0 for each configured OAUTHBEARER mechanism. While the provider is unreachable,
// the cached keys remain valid. A token with an unknown key id triggers an immediate refresh, but at most once every 10
// seconds, so that unauthenticated clients cannot flood the provider.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/result.h"
#include "runtime/environment.h"
#include "runtime/per_shard.h"
#include "runtime/scope.h"
#include "security/oauth/settings.h"
#include "security/oauth/truststore.h"
#include "security/sasl/oauthbearer.h"

namespace moldau::oauth {

struct ProviderSettings {
  std::string url;              // sasl.oauthbearer.jwks.endpoint.url
  TruststoreConfig truststore;  // verifies an https: endpoint
  int64_t refresh_ms = 3'600'000;
  int64_t retry_backoff_ms = 100;
  int64_t retry_backoff_max_ms = 10'000;
  sasl::JwtRules rules;
};
// Like Kafka 4.4, requires an expected audience and issuer unless the configuration explicitly opts out.
[[nodiscard]] result<ProviderSettings, std::string> read_provider_settings(const Settings::Map& configs);

class JwksCache {
 public:
  JwksCache(runtime::Environment& environment, ProviderSettings settings);
  ~JwksCache();

  // Loads the keys for the first time. Fails if a JWKS file cannot be loaded. An unreachable provider is not fatal,
  // because other clients may not depend on it; OAUTHBEARER tokens are rejected until the keys have been loaded.
  [[nodiscard]] runtime::task<result<void, std::string>> start();
  // Stops refreshing. The cached keys remain usable.
  [[nodiscard]] runtime::task<void> stop();

  // Returns the validation context for connections on the calling shard.
  [[nodiscard]] const sasl::JwtValidationContext& validation_context() const;

 private:
  class ShardKeys;

  [[nodiscard]] runtime::task<result<void, std::string>> refresh();
  [[nodiscard]] runtime::task<result<std::string, std::string>> fetch_jwks();
  [[nodiscard]] runtime::task<void> refresh_loop();
  [[nodiscard]] int64_t next_refresh_us() const;
  void request_refresh();

  runtime::Environment& environment_;
  const ProviderSettings settings_;
  runtime::Shard& owner_shard_;
  runtime::PerShard<ShardKeys> shard_keys_;
  std::shared_ptr<std::atomic<bool>> stopping_ = std::make_shared<std::atomic<bool>>(false);
  runtime::Signal changed_;
  runtime::Scope refresh_scope_;
  int64_t last_refresh_us_ = 0;
  int64_t failures_ = 0;  // since the last successful refresh
  bool is_refresh_requested_ = false;
};

}  // namespace moldau::oauth
