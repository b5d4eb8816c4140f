#include "security/sasl/oauthbearer.h"

#include <gtest/gtest.h>

#include <vector>

#include "security/sasl/tokens_for_test.h"

namespace moldau::sasl {
namespace {

constexpr std::string_view valid_claims = R"({"sub":"alice","iat":1700000000,"exp":1700003600})";

class FixedKeyResolver final : public VerificationKeyResolver {
 public:
  [[nodiscard]] std::shared_ptr<const JsonWebKeys> keys() const override { return keys_; }
  void on_unknown_key(std::string_view key_id) override { unknown_key_ids.emplace_back(key_id); }
  std::vector<std::string> unknown_key_ids;

 private:
  std::shared_ptr<const JsonWebKeys> keys_ =
      std::make_shared<JsonWebKeys>(*parse_json_web_keys(read_token_test_data(MOLDAU_SOURCE_DIR).front()));
};

struct Oauthbearer : testing::Test {
  FixedKeyResolver keys;
  JwtValidationContext validation_context{
      .key_resolver = keys, .rules = {}, .wall_clock_ms = [] { return 1'700'000'000'000; }};

  result<ServerStep, Failure> first_step(std::string_view message) {
    return make_oauthbearer_server(validation_context)->step(as_bytes(message));
  }
};

TEST_F(Oauthbearer, client_authenticates_with_a_token) {
  auto server = make_oauthbearer_server(validation_context);
  auto client = make_oauthbearer_client(make_signed_token(valid_claims), {{"traceId", "12 3"}});
  const auto first = client->step({});
  ASSERT_TRUE(first) << first.error();
  EXPECT_FALSE(first->is_done);
  const auto server_step = server->step(first->response);
  ASSERT_TRUE(server_step) << server_step.error().log_message;
  ASSERT_TRUE(server_step->identity);
  EXPECT_EQ(server_step->identity->user, "alice");
  EXPECT_EQ(server_step->identity->expires_at_ms, 1'700'003'600'000);
  const auto last = client->step(server_step->challenge);
  ASSERT_TRUE(last) << last.error();
  EXPECT_TRUE(last->is_done);
}

TEST_F(Oauthbearer, rejected_client_gets_error_status_and_then_fails) {
  auto server = make_oauthbearer_server(validation_context);
  auto client = make_oauthbearer_client(make_signed_token(valid_claims, "new"), {});
  const auto server_step = server->step(client->step({})->response);
  ASSERT_TRUE(server_step);
  EXPECT_FALSE(server_step->identity);
  EXPECT_EQ(as_text(server_step->challenge), R"({"status":"invalid_token"})");
  EXPECT_EQ(keys.unknown_key_ids, std::vector<std::string>{"new"});

  const auto acknowledgment = client->step(server_step->challenge);
  ASSERT_TRUE(acknowledgment);
  EXPECT_FALSE(acknowledgment->is_done);
  EXPECT_EQ(as_text(acknowledgment->response), "\1");
  const auto failure = server->step(acknowledgment->response);
  ASSERT_FALSE(failure);
  EXPECT_EQ(failure.error().client_message, R"({"status":"invalid_token"})");
  EXPECT_EQ(failure.error().log_message, "the token was rejected: the JWKS has no key with id 'new'");
  EXPECT_FALSE(client->step({}));
}

TEST_F(Oauthbearer, rejected_client_cannot_try_another_token) {
  auto server = make_oauthbearer_server(validation_context);
  ASSERT_FALSE(server->step(as_bytes("n,,\1auth=Bearer x\1\1"))->identity);
  EXPECT_FALSE(server->step(make_oauthbearer_client(make_signed_token(valid_claims), {})->step({})->response));
}

TEST_F(Oauthbearer, first_message_is_parsed_strictly) {
  const std::string auth = "auth=Bearer " + make_signed_token(valid_claims) + "\1";
  EXPECT_TRUE(first_step("n,,\1" + auth + "\1"));
  EXPECT_TRUE(first_step("n,a=alice,\1x=1\1" + auth + "y=2\1\1")->identity);
  EXPECT_FALSE(first_step("n,a=bob,\1" + auth + "\1")) << "mismatched authorization id";
  for (const std::string& bad :
       {std::string(), "n,," + auth + "\1", "n,,\1" + auth, "n,,\1" + auth + "\1\1", "y,,\1" + auth + "\1",
        "n,a=,\1" + auth + "\1", "n,,\1x1=1\1" + auth + "\1", "n,,\1x=\1" + auth + "\1", std::string("n,,\1\1"),
        std::string("n,,\1auth=Basic x\1\1"), std::string("n,,\1auth=Bearer \1\1"),
        std::string("n,,\1auth=Bearer =\1\1"), std::string("n,,\1auth=Bearer a=b\1\1"),
        std::string("n,,\1auth=Bearer a b\1\1"), std::string("n,,\1auth\1=\1\1")})
    EXPECT_FALSE(first_step(bad)) << bad;
}

TEST_F(Oauthbearer, client_rejects_invalid_tokens_and_extensions) {
  EXPECT_FALSE(make_oauthbearer_client("a\1b", {})->step({}));
  EXPECT_FALSE(make_oauthbearer_client("", {})->step({}));
  EXPECT_FALSE(make_oauthbearer_client("a", {{"auth", "b"}})->step({}));
}

}  // namespace
}  // namespace moldau::sasl
