#include <gmock/gmock.h>

#include "controller/world_for_test.h"
#include "security/sasl/scram.h"

namespace moldau::controller::test {
namespace {

using protocol::AlterUserScramCredentialsRequest;
using protocol::ErrorCode;

constexpr int8_t sha256 = 1;

void put(AlterUserScramCredentialsRequest& request, const std::string& user, int8_t mechanism = sha256,
         int32_t iterations = 4096) {
  auto& upsertion = request.upsertions.emplace_back();
  upsertion.name = user;
  upsertion.mechanism = mechanism;
  upsertion.iterations = iterations;
  upsertion.salt = to_bytes("salt");
  upsertion.salted_password = sasl::salt_password(sasl::ScramMechanism::sha256, "secret", upsertion.salt, 4096);
}

std::map<std::string, ErrorCode> errors_of(const protocol::AlterUserScramCredentialsResponse& response) {
  std::map<std::string, ErrorCode> errors;
  for (const auto& result : response.results) errors[result.user] = result.error_code;
  return errors;
}

TEST(AlterScramCredentials, stores_derived_keys_until_deleted) {
  World world;
  AlterUserScramCredentialsRequest request;
  put(request, "alice");
  EXPECT_EQ(errors_of(world.send(request).response).at("alice"), ErrorCode::none);
  const auto* found = world.image().scram_credentials.find(metadata::ScramKey{sha256, "alice"});
  ASSERT_NE(found, nullptr);
  const sasl::ScramKeys keys =
      sasl::scram_keys(sasl::ScramMechanism::sha256, request.upsertions[0].salted_password, to_bytes("salt"), 4096);
  EXPECT_EQ(found->stored_key, keys.stored_key);
  EXPECT_EQ(found->server_key, keys.server_key);

  AlterUserScramCredentialsRequest deletion;
  deletion.deletions.emplace_back().name = "alice";
  deletion.deletions.back().mechanism = sha256;
  EXPECT_EQ(errors_of(world.send(deletion).response).at("alice"), ErrorCode::none);
  EXPECT_TRUE(world.image().scram_credentials.empty());
  EXPECT_EQ(errors_of(world.send(deletion).response).at("alice"), ErrorCode::resource_not_found);
}

TEST(AlterScramCredentials, reports_errors_per_user) {
  World world;
  AlterUserScramCredentialsRequest request;
  put(request, "good");
  put(request, "");
  put(request, "unknown", 3);
  put(request, "weak", sha256, 4095);
  put(request, "slow", sha256, 16385);
  put(request, "twice");
  put(request, "twice", 2);
  const auto outcome = world.send(request);
  EXPECT_EQ(errors_of(outcome.response),
            (std::map<std::string, ErrorCode>{{"good", ErrorCode::none},
                                              {"", ErrorCode::unacceptable_credential},
                                              {"unknown", ErrorCode::unsupported_sasl_mechanism},
                                              {"weak", ErrorCode::unacceptable_credential},
                                              {"slow", ErrorCode::unacceptable_credential},
                                              {"twice", ErrorCode::duplicate_resource}}));
  EXPECT_EQ(outcome.records.size(), 1);
}

}  // namespace
}  // namespace moldau::controller::test
