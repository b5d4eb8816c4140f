#include "security/login/token_login.h"

#include <gtest/gtest.h>

#include "security/sasl/delegation_token.h"

namespace moldau::security {
namespace {

constexpr int64_t expires_ms = 1'700'000'000'000;

struct TokenLogin : testing::Test {
  metadata::MetadataImage image;

  void SetUp() override {
    image.delegation_tokens.insert_or_assign("id", metadata::DelegationToken{.owner = "User:al:ice",
                                                                             .max_timestamp_ms = expires_ms + 1,
                                                                             .expiration_timestamp_ms = expires_ms,
                                                                             .token_id = "id"});
  }
  // Returns the authenticated identity, or null if authentication fails.
  std::optional<sasl::Identity> log_in(const std::string& password, int64_t now_ms = expires_ms) {
    const auto mechanism = sasl::ScramMechanism::sha512;
    sasl::ScramServer server(mechanism,
                             [&](const std::string& name, bool is_token) {
                               EXPECT_TRUE(is_token);
                               return find_token_user(image, name, "secret", now_ms);
                             },
                             {"decoy"});
    sasl::ScramClient client(mechanism, "id", password, true);
    const auto challenge = server.step(client.step({})->response);
    if (!challenge) return std::nullopt;
    const auto proof = client.step(challenge->challenge);
    if (!proof) return std::nullopt;
    const auto step = server.step(proof->response);
    return step ? step->identity : std::nullopt;
  }
};

TEST_F(TokenLogin, authenticates_as_the_owner_until_the_token_expires) {
  const auto identity = log_in(sasl::token_password("secret", "id"));
  ASSERT_TRUE(identity);
  EXPECT_EQ(identity->user, "al:ice");
  EXPECT_EQ(identity->expires_at_ms, expires_ms);
  EXPECT_TRUE(identity->is_token_authenticated);
}

// Key derivation takes milliseconds, so it runs off the shard, and only after the client has sent its proof.
TEST_F(TokenLogin, does_not_reveal_which_tokens_exist) {
  std::vector<std::string> challenges;
  for (const bool exists : {true, false}) {
    if (!exists) image.delegation_tokens.erase("id");
    sasl::ScramServer server(
        sasl::ScramMechanism::sha512,
        [&](const std::string& name, bool) { return find_token_user(image, name, "secret", expires_ms); }, {"decoy"});
    EXPECT_FALSE(server.may_block());
    const auto step = server.step(as_bytes("n,,n=id,r=abc,tokenauth=true"));
    ASSERT_TRUE(step);
    const std::string text(as_text(step->challenge));
    challenges.push_back(text.substr(text.find(",s=")));
    EXPECT_EQ(server.may_block(), exists);
  }
  EXPECT_EQ(challenges[0], challenges[1]);
}

TEST_F(TokenLogin, requires_the_hmac_of_an_unexpired_token) {
  EXPECT_FALSE(log_in(sasl::token_password("other", "id")));
  EXPECT_FALSE(log_in(sasl::token_password("secret", "id"), expires_ms + 1));
  image.delegation_tokens.erase("id");
  EXPECT_FALSE(log_in(sasl::token_password("secret", "id")));
}

}  // namespace
}  // namespace moldau::security
