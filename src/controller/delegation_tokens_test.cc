#include "controller/delegation_tokens.h"

#include <gtest/gtest.h>

#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

using protocol::ErrorCode;

constexpr int64_t now_ms = 1'700'000'000'000;

// A cluster in which alice has a token that bob may renew.
struct DelegationTokens : testing::Test {
  World world;
  TokenConfig config{.secret_key = "secret", .max_lifetime_ms = 1000, .expiry_time_ms = 100};
  Bytes hmac;

  const metadata::MetadataImage& image() { return world.image(); }

  protocol::CreateDelegationTokenResponse create(const protocol::CreateDelegationTokenRequest& request) {
    auto outcome = create_token(image(), request, {"User:alice", now_ms}, config, id_of(1));
    world.append(outcome.records);
    return outcome.response;
  }
  void SetUp() override {
    protocol::CreateDelegationTokenRequest request;
    request.renewers.push_back({"User", "bob", {}});
    const auto created = create(request);
    ASSERT_EQ(created.error_code, ErrorCode::none);
    hmac = created.hmac;
  }
  // Returns the error code and the token's expiry time relative to now_ms.
  std::pair<ErrorCode, int64_t> renew(const std::string& principal, int64_t period_ms, int64_t at_ms = now_ms) {
    protocol::RenewDelegationTokenRequest request;
    request.hmac = hmac;
    request.renew_period_ms = period_ms;
    const auto outcome = renew_token(image(), request, {principal, at_ms}, config);
    world.append(outcome.records);
    return {outcome.response.error_code, outcome.response.expiry_timestamp_ms - now_ms};
  }
  ErrorCode expire(const std::string& principal, int64_t period_ms, int64_t at_ms = now_ms) {
    protocol::ExpireDelegationTokenRequest request;
    request.hmac = hmac;
    request.expiry_time_period_ms = period_ms;
    const auto outcome = expire_token(image(), request, {principal, at_ms}, config);
    world.append(outcome.records);
    return outcome.response.error_code;
  }
};

TEST_F(DelegationTokens, are_stored_without_their_hmac) {
  ASSERT_EQ(image().delegation_tokens.size(), 1);
  const metadata::DelegationToken& token = image().delegation_tokens.begin()->second;
  EXPECT_EQ(token.owner, "User:alice");
  EXPECT_EQ(token.renewers, std::vector<std::string>{"User:bob"});
  EXPECT_EQ(token.max_timestamp_ms, now_ms + 1000);
  EXPECT_EQ(token.expiration_timestamp_ms, now_ms + 100);
  EXPECT_EQ(hmac.size(), 64);
}

TEST_F(DelegationTokens, support_a_different_owner_and_a_shorter_lifetime) {
  protocol::CreateDelegationTokenRequest request;
  request.owner_principal_type = "User";
  request.owner_principal_name = "carol";
  request.max_lifetime_ms = 50;
  const auto outcome = create_token(image(), request, {"User:alice", now_ms}, config, id_of(2));
  ASSERT_EQ(outcome.records.size(), 1);
  const auto& record = std::get<protocol::DelegationTokenRecord>(outcome.records.front().message);
  EXPECT_EQ(record.owner, "User:carol");
  EXPECT_EQ(record.requester, "User:alice");
  EXPECT_EQ(outcome.response.expiry_timestamp_ms, now_ms + 50);

  request.renewers.push_back({"Group", "g", {}});
  EXPECT_EQ(create(request).error_code, ErrorCode::invalid_principal_type);
  request.renewers.clear();
  request.owner_principal_type = "x";
  EXPECT_EQ(create(request).error_code, ErrorCode::invalid_principal_type);
}

TEST_F(DelegationTokens, are_renewable_by_owner_and_renewers_until_max_lifetime) {
  EXPECT_EQ(renew("User:alice", -1, now_ms + 50), std::pair(ErrorCode::none, int64_t{150}));
  EXPECT_EQ(renew("User:bob", 20, now_ms + 150), std::pair(ErrorCode::none, int64_t{170}));
  EXPECT_EQ(renew("User:carol", -1).first, ErrorCode::delegation_token_owner_mismatch);
  config.expiry_time_ms = INT64_MAX;
  EXPECT_EQ(renew("User:bob", -1), std::pair(ErrorCode::none, int64_t{1000}));
  EXPECT_EQ(renew("User:bob", -1, now_ms + 1001).first, ErrorCode::delegation_token_expired);
  hmac[0] ^= std::byte{1};
  EXPECT_EQ(renew("User:alice", -1).first, ErrorCode::delegation_token_not_found);
}

TEST_F(DelegationTokens, can_be_expired_on_request) {
  EXPECT_EQ(expire("User:carol", -1), ErrorCode::delegation_token_owner_mismatch);
  EXPECT_EQ(expire("User:alice", 10), ErrorCode::none);
  EXPECT_EQ(expire("User:alice", 10, now_ms + 11), ErrorCode::delegation_token_expired);
  EXPECT_EQ(expire("User:alice", -1, now_ms + 11), ErrorCode::none);
  EXPECT_EQ(image().delegation_tokens.size(), 0);
}

TEST_F(DelegationTokens, are_removed_after_they_have_expired) {
  EXPECT_TRUE(remove_expired_tokens(image(), now_ms + 100).empty());
  world.append(remove_expired_tokens(image(), now_ms + 101));
  EXPECT_EQ(image().delegation_tokens.size(), 0);
}

TEST_F(DelegationTokens, need_a_secret_key) {
  config.secret_key.clear();
  EXPECT_EQ(create({}).error_code, ErrorCode::delegation_token_auth_disabled);
  EXPECT_EQ(renew("User:alice", -1).first, ErrorCode::delegation_token_auth_disabled);
  EXPECT_EQ(expire("User:alice", -1), ErrorCode::delegation_token_auth_disabled);
}

TEST_F(DelegationTokens, oversized_requests_are_rejected) {
  protocol::CreateDelegationTokenRequest long_name;
  long_name.renewers.push_back({"User", std::string(32'765, 'a'), {}});
  EXPECT_EQ(create(long_name).error_code, ErrorCode::invalid_request);
  protocol::CreateDelegationTokenRequest many;
  many.renewers.assign(101, {"User", "a", {}});
  EXPECT_EQ(create(many).error_code, ErrorCode::invalid_request);
}

TEST_F(DelegationTokens, are_limited_per_owner_and_in_total) {
  config.max_bytes = 10'000;
  const auto create_all = [&](const std::string& owner) {
    int created = 0;
    for (; created < 100; ++created) {
      const auto outcome = create_token(image(), {}, {owner, now_ms}, config, Uuid{7, image().offset.value()});
      if (outcome.response.error_code == ErrorCode::policy_violation) break;
      world.append(outcome.records);
    }
    return created;
  };
  for (const char* owner : {"User:a", "User:b", "User:c", "User:d"}) EXPECT_EQ(create_all(owner), 10);
  EXPECT_EQ(create_all("User:e"), 1);
  EXPECT_EQ(renew("User:bob", 10).first, ErrorCode::none);
  EXPECT_EQ(expire("User:alice", -1), ErrorCode::none);
  EXPECT_EQ(create_all("User:e"), 1);
}

}  // namespace
}  // namespace moldau::controller::test
