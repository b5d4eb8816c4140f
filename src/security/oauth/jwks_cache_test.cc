#include "security/oauth/jwks_cache.h"

#include <gtest/gtest.h>

#include <cerrno>

#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"
#include "security/sasl/tokens_for_test.h"

namespace moldau::oauth {
namespace {

using runtime::task;
using runtime::TransferRequest;
using runtime::TransferResponse;

constexpr int64_t second_us = 1'000'000;
constexpr int64_t hour_us = 3600 * second_us;

Settings::Map provider_settings(std::string url = "https://id.example/keys") {
  return {{"sasl.oauthbearer.jwks.endpoint.url", std::move(url)},
          {"sasl.oauthbearer.expected.issuer", "https://id.example"},
          {"sasl.oauthbearer.expected.audience", "kafka, other"}};
}

// A fake identity provider, and a node that caches the provider's keys until the test ends.
struct JwksCacheTest : testing::Test {
  runtime::simulated::World world{7};
  runtime::simulated::Node& node = world.add_node("node", 2);
  const std::string key_set = sasl::read_token_test_data(MOLDAU_SOURCE_DIR).front();
  int requests = 0;
  bool is_provider_up = true;
  JwksCache* keys = nullptr;
  std::string start_error;
  runtime::Signal test_finished;

  void SetUp() override {
    node.web_handler = [this](const TransferRequest& request) -> runtime::TransferResult {
      EXPECT_EQ(request.url, "https://id.example/keys");
      ++requests;
      if (!is_provider_up) return fail(runtime::TransferError{.message = "Connection refused"});
      return TransferResponse{.status = 200, .body = to_bytes(key_set)};
    };
  }
  void start(Settings::Map settings = provider_settings()) {
    world.boot(node, [this, settings](runtime::Environment& environment) { return run(environment, settings); });
    world.run_for(second_us);
  }
  task<void> run(runtime::Environment& environment, Settings::Map settings) {
    JwksCache cache(environment, *read_provider_settings(settings));
    const auto started = co_await cache.start();
    start_error = started ? "" : started.error();
    if (started) {
      keys = &cache;
      while (keys != nullptr) co_await test_finished.wait();
    }
    co_await cache.stop();
  }
  // Runs `action` on the node's second shard.
  void on_shard(std::function<void(sasl::VerificationKeyResolver&)> action) {
    bool is_done = false;
    node.environment()->shards()[1]->post([&] {
      action(keys->validation_context().key_resolver);
      is_done = true;
    });
    ASSERT_TRUE(world.run_until([&] { return is_done; }, second_us));
  }
  size_t cached_key_count() {
    size_t count = 0;
    on_shard([&](sasl::VerificationKeyResolver& shard) { count = shard.keys()->size(); });
    return count;
  }
  void TearDown() override {
    if (keys == nullptr) return;
    node.environment()->shards()[0]->post([this] {
      keys = nullptr;
      test_finished.notify_all();
    });
    EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, second_us));
  }
};

TEST_F(JwksCacheTest, keys_are_published_to_every_shard_and_refreshed) {
  start();
  EXPECT_EQ(cached_key_count(), 4);
  EXPECT_EQ(requests, 1);
  world.run_for(hour_us);
  EXPECT_EQ(requests, 2);
}

TEST_F(JwksCacheTest, keys_stay_valid_while_the_provider_is_down) {
  start();
  is_provider_up = false;
  world.run_for(hour_us + 60 * second_us);
  EXPECT_EQ(cached_key_count(), 4);
  EXPECT_GT(requests, 10) << "failed refreshes are retried quickly";
  EXPECT_LT(requests, 20);
  is_provider_up = true;
  world.run_for(10 * second_us);
  const int before = requests;
  world.run_for(60 * second_us);
  EXPECT_EQ(requests, before);
}

TEST_F(JwksCacheTest, keys_are_loaded_later_if_the_provider_is_down_at_startup) {
  is_provider_up = false;
  start();
  EXPECT_EQ(cached_key_count(), 0);
  is_provider_up = true;
  world.run_for(10 * second_us);
  EXPECT_EQ(cached_key_count(), 4);
}

TEST_F(JwksCacheTest, unknown_key_id_triggers_a_rate_limited_refresh) {
  start();
  world.run_for(60 * second_us);
  for (int i = 0; i < 100; ++i) {
    on_shard([&](sasl::VerificationKeyResolver& shard) { shard.on_unknown_key("unknown"); });
    world.run_for(second_us / 10);
  }
  EXPECT_GE(requests, 2);
  EXPECT_LE(requests, 3);
}

TEST_F(JwksCacheTest, missing_jwks_file_fails_startup) {
  start(provider_settings("file:///keys.json"));
  EXPECT_EQ(start_error,
            "sasl.oauthbearer.jwks.endpoint.url: file:///keys.json cannot be read: cannot open /keys.json: " +
                std::string(strerror(ENOENT)));
}

TEST(ProviderSettings, urls_are_logged_without_credentials) {
  EXPECT_EQ(without_userinfo("https://user:se@cret@host:8443/keys@1"), "https://host:8443/keys@1");
  EXPECT_EQ(without_userinfo("https://user:secret@host"), "https://host");
  for (const char* url : {"https://host/keys@1", "file:/a@b", "file:///a@b"}) EXPECT_EQ(without_userinfo(url), url);
}

TEST(ProviderSettings, require_audience_and_issuer_unless_opted_out) {
  auto settings = provider_settings();
  const auto parsed = read_provider_settings(settings);
  ASSERT_TRUE(parsed) << parsed.error();
  EXPECT_EQ(parsed->rules.expected_audiences, (std::vector<std::string>{"kafka", "other"}));
  for (const std::string claim : {"audience", "issuer"}) {
    settings = provider_settings();
    settings.erase("sasl.oauthbearer.expected." + claim);
    EXPECT_TRUE(
        read_provider_settings(settings).error().starts_with("sasl.oauthbearer.expected." + claim + ": set the"));
    settings["sasl.oauthbearer.allow.unverified." + claim] = "true";
    EXPECT_TRUE(read_provider_settings(settings));
  }
  EXPECT_FALSE(read_provider_settings(provider_settings("ftp://x")));
  EXPECT_FALSE(read_provider_settings(provider_settings("")));
}

}  // namespace
}  // namespace moldau::oauth
