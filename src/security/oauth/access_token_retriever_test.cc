#include "security/oauth/access_token_retriever.h"

#include <gtest/gtest.h>

#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"
#include "security/sasl/jwt.h"
#include "security/sasl/tokens_for_test.h"

namespace moldau::oauth {
namespace {

using runtime::task;
using runtime::TransferRequest;
using runtime::TransferResponse;
using Token = result<std::string, std::string>;

constexpr int64_t minute_us = 60'000'000;

const sasl::LoginModule no_options{.name = "OAuthBearerLoginModule"};

Settings::Map token_settings(const Settings::Map& overrides = {}) {
  Settings::Map configs = overrides;
  configs.insert({{"sasl.oauthbearer.token.endpoint.url", "https://id.example/token"},
                  {"sasl.oauthbearer.client.credentials.client.id", "alice"},
                  {"sasl.oauthbearer.client.credentials.client.secret", "top secret"}});
  return configs;
}

// Runs a token retriever against a scripted identity provider.
struct AccessTokenRetrieverTest : testing::Test {
  runtime::simulated::World world{7};
  runtime::simulated::Node& node = world.add_node("node");
  std::vector<TransferRequest> requests;
  std::vector<std::string> forms;
  std::function<runtime::TransferResult()> respond;

  void SetUp() override {
    node.web_handler = [this](const TransferRequest& request) {
      requests.push_back(request);
      forms.emplace_back(as_text(request.body.bytes));
      return respond();
    };
  }
  using Body = std::function<task<void>(runtime::Environment&, AccessTokenRetriever&)>;
  void run(const Settings::Map& settings, const Body& body) {
    const auto parsed = read_token_settings(settings, no_options);
    ASSERT_TRUE(parsed) << parsed.error();
    world.boot(node, [&](runtime::Environment& environment) { return run_in(environment, *parsed, body); });
    EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * minute_us));
  }
  static task<void> run_in(runtime::Environment& environment, const TokenSettings& settings, const Body& body) {
    AccessTokenRetriever retriever(environment, settings);
    co_await body(environment, retriever);
  }
  // Returns a response with a token that expires in ten minutes.
  static TransferResponse token_response(const runtime::Environment& environment) {
    const auto expires_s = environment.wall_clock_ms() / 1000 + 600;
    return {200,
            {},
            to_bytes(R"({"access_token":" )" + sasl::make_signed_token("{\"exp\":" + std::to_string(expires_s) + "}") +
                     "\"}")};
  }
};

TEST_F(AccessTokenRetrieverTest, requests_token_with_client_secret_and_caches_it) {
  run(token_settings({{"sasl.oauthbearer.scope", "a b"}}),
      [this](runtime::Environment& environment, AccessTokenRetriever& retriever) -> task<void> {
        respond = [&] { return token_response(environment); };
        const Token first = co_await retriever.token();
        EXPECT_TRUE(first) << first.error();
        co_await runtime::sleep_ms(7 * 60'000);
        EXPECT_EQ(co_await retriever.token(), first);
        EXPECT_EQ(requests.size(), 1);
        co_await runtime::sleep_ms(2 * 60'000);
        EXPECT_TRUE(co_await retriever.token());
        EXPECT_EQ(requests.size(), 2);
      });
  ASSERT_FALSE(requests.empty());
  EXPECT_EQ(forms[0], "grant_type=client_credentials&scope=a+b");
  EXPECT_EQ(requests[0].headers.back(), "Authorization: Basic YWxpY2U6dG9wIHNlY3JldA==");
}

TEST_F(AccessTokenRetrieverTest, retries_after_transient_errors_but_not_after_rejection) {
  run(token_settings(), [this](runtime::Environment& environment, AccessTokenRetriever& retriever) -> task<void> {
    respond = [&]() -> runtime::TransferResult {
      if (requests.size() == 1) return fail(runtime::TransferError{.message = "Connection refused"});
      return requests.size() == 2 ? TransferResponse{503, {}, to_bytes("")} : token_response(environment);
    };
    EXPECT_TRUE(co_await retriever.token());
    EXPECT_EQ(requests.size(), 3);
  });
  requests.clear();
  respond = [] { return TransferResponse{401, {}, to_bytes(R"({"error":"invalid_client"})")}; };
  run(token_settings(), [](runtime::Environment&, AccessTokenRetriever& retriever) -> task<void> {
    const Token rejected = co_await retriever.token();
    EXPECT_EQ(
        rejected.error(),
        "sasl.oauthbearer.token.endpoint.url: https://id.example/token returned HTTP status 401 (invalid_client)");
  });
  EXPECT_EQ(requests.size(), 1);
}

TEST_F(AccessTokenRetrieverTest, requests_token_with_jwt_assertion) {
  const Settings::Map settings =
      token_settings({{"sasl.oauthbearer.jwt.retriever.class", "org.apache.kafka.x.JwtBearerJwtRetriever"},
                      {"sasl.oauthbearer.assertion.algorithm", "ES256"},
                      {"sasl.oauthbearer.assertion.private.key.file", "/key"},
                      {"sasl.oauthbearer.assertion.template.file", "/template"},
                      {"sasl.oauthbearer.assertion.claim.sub", "alice"}});
  int64_t now_ms = 0;
  run(settings, [&](runtime::Environment& environment, AccessTokenRetriever& retriever) -> task<void> {
    now_ms = environment.wall_clock_ms();
    respond = [&] { return token_response(environment); };
    EXPECT_TRUE(co_await write_file_atomically(environment.files(), "/key", to_bytes(sasl::signing_key)));
    EXPECT_TRUE(co_await write_file_atomically(environment.files(), "/template",
                                               to_bytes(R"({"header":{"kid":"P-256"},"payload":{"role":"x"}})")));
    const Token token = co_await retriever.token();
    EXPECT_TRUE(token) << token.error();
  });
  ASSERT_EQ(requests.size(), 1);
  const std::string& form = forms.back();
  const std::string prefix = "grant_type=urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer&assertion=";
  ASSERT_TRUE(form.starts_with(prefix)) << form;
  const auto keys = sasl::parse_json_web_keys(sasl::read_token_test_data(MOLDAU_SOURCE_DIR).front());
  const auto verified = sasl::verify_jwt(form.substr(prefix.size()), *keys, {}, now_ms);
  ASSERT_TRUE(verified) << verified.error().reason;
  EXPECT_EQ(verified->subject, "alice");
}

TEST(TokenSettings, fall_back_to_login_module_options) {
  const auto login = sasl::parse_jaas_config("OAuthBearerLoginModule required clientId=a clientSecret=b scope=c;");
  const auto parsed = read_token_settings({{"sasl.oauthbearer.token.endpoint.url", "https://x"}}, *login);
  ASSERT_TRUE(parsed) << parsed.error();
  EXPECT_EQ(parsed->client_id + parsed->client_secret + parsed->scope, "abc");
  EXPECT_FALSE(read_token_settings({{"sasl.oauthbearer.token.endpoint.url", "https://x"}}, no_options));
  EXPECT_FALSE(read_token_settings({}, *login));
}

}  // namespace
}  // namespace moldau::oauth
