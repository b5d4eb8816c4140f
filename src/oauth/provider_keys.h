// ProviderKeys: the keys of an identity provider (sasl.oauthbearer.jwks.endpoint.url), read again and again while the
// node runs, for every connection that shows one of its tokens.
//
// The node makes one on shard 0 for each mechanism that is configured. While the provider cannot be reached, the last
// keys stay valid. A token with an unknown key has them read at once, but no more than every 10 seconds, whatever
// strangers send.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/result.h"
#include "oauth/settings.h"
#include "oauth/trust.h"
#include "runtime/environment.h"
#include "runtime/per_shard.h"
#include "runtime/scope.h"
#include "sasl/oauthbearer.h"

namespace moldau::oauth {

struct ProviderSettings {
  std::string url;  // sasl.oauthbearer.jwks.endpoint.url
  Trust trust;      // for https
  int64_t refresh_ms = 3'600'000;
  int64_t retry_backoff_ms = 100;
  int64_t retry_backoff_max_ms = 10'000;
  sasl::JwtRules rules;
};
// As Kafka 4.4, refuses to leave a token's audience or issuer unchecked unless the configuration allows it.
[[nodiscard]] result<ProviderSettings, std::string> read_provider_settings(const Settings::Map& given);

class ProviderKeys {
 public:
  ProviderKeys(runtime::Environment& environment, ProviderSettings settings);
  ~ProviderKeys();

  // Reads the keys for the first time. Fails if they should be in a file and are not. A provider that does not answer
  // only has its clients refused until it does, because the node may have others.
  [[nodiscard]] runtime::task<result<void, std::string>> start();
  // The last keys stay usable.
  [[nodiscard]] runtime::task<void> stop();

  // For the connections of the calling shard.
  [[nodiscard]] const sasl::OauthbearerAuthority& authority() const;

 private:
  class OnShard;

  [[nodiscard]] runtime::task<result<void, std::string>> read();
  [[nodiscard]] runtime::task<result<std::string, std::string>> read_document();
  [[nodiscard]] runtime::task<void> keep_reading();
  [[nodiscard]] int64_t next_read_us() const;
  void read_soon();

  runtime::Environment& environment_;
  const ProviderSettings settings_;
  runtime::Shard& home_;
  runtime::PerShard<OnShard> on_shards_;
  std::shared_ptr<std::atomic<bool>> stopping_ = std::make_shared<std::atomic<bool>>(false);
  runtime::Signal changed_;
  runtime::Scope reader_;
  int64_t last_read_us_ = 0;
  int64_t retry_after_ms_ = 0;  // 0: the last time went well
  bool is_key_sought_ = false;
};

}  // namespace moldau::oauth
