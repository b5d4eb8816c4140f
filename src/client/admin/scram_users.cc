#include "client/admin/scram_users.h"

#include <fmt/format.h>

#include "protocol/messages/alter_user_scram_credentials_request.h"
#include "protocol/messages/alter_user_scram_credentials_response.h"
#include "protocol/messages/describe_user_scram_credentials_request.h"
#include "protocol/messages/describe_user_scram_credentials_response.h"

namespace moldau::client {

using protocol::ErrorCode;

task<client_result<std::map<std::string, std::vector<ScramCredentialInfo>>>> describe_scram_users(Cluster& cluster) {
  protocol::DescribeUserScramCredentialsRequest request;
  request.users = std::nullopt;
  MOLDAU_CO_TRY(const auto response,
                co_await cluster.call_any<protocol::DescribeUserScramCredentialsResponse>(std::move(request)));
  if (response.message.error_code != ErrorCode::none)
    co_return fail(server_error(response.message.error_code, "cannot list the users",
                                response.message.error_message.value_or("")));
  std::map<std::string, std::vector<ScramCredentialInfo>> users;
  for (const auto& result : response.message.results)
    for (const auto& info : result.credential_infos)
      users[result.user].push_back({static_cast<sasl::ScramMechanism>(info.mechanism), info.iterations});
  co_return users;
}

static task<client_result<>> alter_scram_credentials(Cluster& cluster,
                                                     protocol::AlterUserScramCredentialsRequest request) {
  MOLDAU_CO_TRY(const auto response,
                co_await cluster.call_any<protocol::AlterUserScramCredentialsResponse>(std::move(request)));
  for (const auto& result : response.message.results)
    if (result.error_code != ErrorCode::none)
      co_return fail(server_error(result.error_code, fmt::format("cannot change user {}", result.user),
                                  result.error_message.value_or("")));
  co_return client_result<>{};
}

task<client_result<>> upsert_scram_user(Cluster& cluster, std::string user, std::string password,
                                        ScramCredentialInfo credential) {
  protocol::AlterUserScramCredentialsRequest request;
  auto& upsertion = request.upsertions.emplace_back();
  upsertion.name = std::move(user);
  upsertion.mechanism = static_cast<int8_t>(credential.mechanism);
  upsertion.iterations = credential.iterations;
  upsertion.salt = sasl::scram_salt();
  upsertion.salted_password =
      sasl::salt_password(credential.mechanism, password, upsertion.salt, credential.iterations);
  return alter_scram_credentials(cluster, std::move(request));
}

task<client_result<>> remove_scram_user(Cluster& cluster, std::string user, sasl::ScramMechanism mechanism) {
  protocol::AlterUserScramCredentialsRequest request;
  auto& deletion = request.deletions.emplace_back();
  deletion.name = std::move(user);
  deletion.mechanism = static_cast<int8_t>(mechanism);
  return alter_scram_credentials(cluster, std::move(request));
}

}  // namespace moldau::client
