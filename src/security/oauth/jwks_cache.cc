#include "security/oauth/jwks_cache.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/backoff_policy.h"
#include "base/log.h"
#include "runtime/transfers.h"

namespace moldau::oauth {

using runtime::task;

namespace {

constexpr std::string_view url_key = "sasl.oauthbearer.jwks.endpoint.url";
constexpr uint64_t max_jwks_bytes = 1 << 20;
constexpr int64_t min_refresh_interval_us = 10'000'000;
constexpr int64_t file_refresh_ms = 10'000;  // reading a file is cheap, and edits should take effect quickly

std::string unverified_claim_error(std::string_view claim, std::string_view expected_key,
                                   std::string_view opt_out_key) {
  return fmt::format("{}: set the {} that tokens must have, or set {}=true to accept any value", expected_key, claim,
                     opt_out_key);
}

}  // namespace

result<ProviderSettings, std::string> read_provider_settings(const Settings::Map& configs) {
  const Settings settings(configs);
  ProviderSettings provider;
  MOLDAU_TRY(provider.url, settings.get_url(url_key));
  MOLDAU_TRY(provider.refresh_ms, settings.get_int_or("sasl.oauthbearer.jwks.endpoint.refresh.ms", 3'600'000));
  if (path_of_file_url(provider.url)) provider.refresh_ms = std::min(provider.refresh_ms, file_refresh_ms);
  MOLDAU_TRY(provider.retry_backoff_ms, settings.get_int_or("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", 100));
  MOLDAU_TRY(provider.retry_backoff_max_ms,
             settings.get_int_or("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", 10'000));
  sasl::JwtRules& rules = provider.rules;
  rules.expected_issuer = settings.get_string("sasl.oauthbearer.expected.issuer");
  if (!rules.expected_issuer && !settings.get_bool("sasl.oauthbearer.allow.unverified.issuer"))
    return fail(unverified_claim_error("issuer", "sasl.oauthbearer.expected.issuer",
                                       "sasl.oauthbearer.allow.unverified.issuer"));
  rules.expected_audiences = settings.get_list("sasl.oauthbearer.expected.audience");
  if (rules.expected_audiences.empty() && !settings.get_bool("sasl.oauthbearer.allow.unverified.audience"))
    return fail(unverified_claim_error("audience", "sasl.oauthbearer.expected.audience",
                                       "sasl.oauthbearer.allow.unverified.audience"));
  rules.subject_claim = settings.get_string_or("sasl.oauthbearer.sub.claim.name", "sub");
  rules.scope_claim = settings.get_string_or("sasl.oauthbearer.scope.claim.name", "scope");
  MOLDAU_TRY(const int64_t clock_skew_s, settings.get_int_or("sasl.oauthbearer.clock.skew.seconds", 30));
  rules.clock_skew_ms = std::min<int64_t>(clock_skew_s, INT32_MAX) * 1000;
  return provider;
}

// One shard's view of the keys.
class JwksCache::ShardKeys final : public sasl::VerificationKeyResolver {
 public:
  explicit ShardKeys(JwksCache& cache)
      : validation_context{
            .key_resolver = *this,
            .rules = cache.settings_.rules,
            .wall_clock_ms = [&environment = cache.environment_] { return environment.wall_clock_ms(); }},
        cache_(cache) {}

  [[nodiscard]] std::shared_ptr<const sasl::JsonWebKeys> keys() const override { return keys_; }
  void on_unknown_key(std::string_view) override {
    // The cache may be stopped and destroyed before the posted callback runs, so check the shared flag first.
    cache_.owner_shard_.post([&cache = cache_, stopping = cache_.stopping_] {
      if (!*stopping) cache.request_refresh();
    });
  }
  void replace(std::shared_ptr<const sasl::JsonWebKeys> keys) { keys_ = std::move(keys); }

  const sasl::JwtValidationContext validation_context;

 private:
  JwksCache& cache_;
  std::shared_ptr<const sasl::JsonWebKeys> keys_ = std::make_shared<sasl::JsonWebKeys>();
};

JwksCache::JwksCache(runtime::Environment& environment, ProviderSettings settings)
    : environment_(environment),
      settings_(std::move(settings)),
      owner_shard_(runtime::Shard::current()),
      shard_keys_(environment.shards(), [this](runtime::Shard&) { return std::make_unique<ShardKeys>(*this); }) {}

JwksCache::~JwksCache() = default;

const sasl::JwtValidationContext& JwksCache::validation_context() const {
  return shard_keys_.of(runtime::Shard::current()).validation_context;
}

task<result<void, std::string>> JwksCache::start() {
  auto initial_load = co_await refresh();
  if (!initial_load && path_of_file_url(settings_.url)) co_return initial_load;
  refresh_scope_.spawn(refresh_loop());
  co_return result<void, std::string>{};
}

task<void> JwksCache::stop() {
  *stopping_ = true;
  changed_.notify_all();
  co_await refresh_scope_.join();
}

void JwksCache::request_refresh() {
  is_refresh_requested_ = true;
  changed_.notify_all();
}

int64_t JwksCache::next_refresh_us() const {
  // Cap the interval so that the conversion to microseconds cannot overflow.
  const BackoffPolicy backoff{std::max<int64_t>(settings_.retry_backoff_ms, 1),
                              std::max(settings_.retry_backoff_max_ms, settings_.retry_backoff_ms)};
  const int64_t interval_ms =
      std::min<int64_t>(failures_ > 0 ? backoff.delay_ms(failures_ - 1) : settings_.refresh_ms, 1LL << 40);
  const int64_t scheduled_us = last_refresh_us_ + std::max<int64_t>(interval_ms, 1) * 1000;
  return is_refresh_requested_ ? std::min(scheduled_us, last_refresh_us_ + min_refresh_interval_us) : scheduled_us;
}

task<void> JwksCache::refresh_loop() {
  while (true) {
    while (!*stopping_ && owner_shard_.now_us() < next_refresh_us())
      (void)co_await changed_.wait_until(next_refresh_us());
    if (*stopping_) co_return;
    (void)co_await refresh();
  }
}

task<result<void, std::string>> JwksCache::refresh() {
  is_refresh_requested_ = false;
  auto document = co_await fetch_jwks();
  last_refresh_us_ = owner_shard_.now_us();
  auto keys = document ? sasl::parse_json_web_keys(*document) : fail(std::move(document).error());
  if (!keys) {
    std::string problem = fmt::format("{}: {} {}", url_key, without_userinfo(settings_.url), keys.error());
    // Log once per outage, not once per attempt.
    if (failures_++ == 0) log_error("{}; the cached keys remain valid", problem);
    co_return fail(std::move(problem));
  }
  if (std::exchange(failures_, 0) > 0)
    log_info("{}: JWKS refresh from {} succeeded after earlier failures", url_key, without_userinfo(settings_.url));
  const auto shared = std::make_shared<const sasl::JsonWebKeys>(std::move(*keys));
  co_await shard_keys_.on_all([&shared](ShardKeys& shard) { shard.replace(shared); });
  co_return result<void, std::string>{};
}

task<result<std::string, std::string>> JwksCache::fetch_jwks() {
  if (auto path = path_of_file_url(settings_.url)) {
    const auto bytes = co_await environment_.files().read_external(std::move(*path), max_jwks_bytes);
    if (!bytes) co_return fail(fmt::format("cannot be read: {}", bytes.error().message()));
    co_return std::string(as_text(*bytes));
  }
  auto trusted = co_await load_truststore(environment_.files(), settings_.truststore);
  if (!trusted) co_return fail(fmt::format("cannot be requested: {}", trusted.error()));
  auto response = co_await environment_.transfers().send({.url = settings_.url,
                                                          .headers = {"Accept: application/json"},
                                                          .trusted_certificates = std::move(*trusted),
                                                          .follows_redirects = true,
                                                          .timeout_ms = 10'000,
                                                          .max_response_bytes = max_jwks_bytes,
                                                          .stop = stopping_});
  if (!response) co_return fail("did not respond: " + response.error().message);
  if (response->status != 200) co_return fail(fmt::format("returned HTTP status {}", response->status));
  co_return std::string(as_text(response->body));
}

}  // namespace moldau::oauth
