#include "tooling/scram_users.h"

#include <algorithm>
#include <boost/json/array.hpp>

namespace moldau::tooling {

ScramMechanisms scram_mechanisms(std::string_view name) {
  if (const auto mechanism = sasl::find_scram_mechanism(name)) return {*mechanism};
  return {sasl::ScramMechanism::sha256, sasl::ScramMechanism::sha512};
}

client::task<client::client_result<>> set_password(client::Cluster& cluster, std::string user, std::string password,
                                                   ScramMechanisms mechanisms) {
  for (const sasl::ScramMechanism mechanism : mechanisms)
    MOLDAU_CO_CHECK(co_await client::upsert_scram_user(cluster, user, password, {.mechanism = mechanism}));
  co_return client::client_result<>{};
}

client::task<client::client_result<bool>> remove_password(client::Cluster& cluster, std::string user,
                                                          ScramMechanisms mechanisms) {
  MOLDAU_CO_TRY(auto users, co_await client::describe_scram_users(cluster));
  bool has_removed = false;
  for (const client::ScramCredentialInfo& credential : users[user]) {
    if (std::ranges::find(mechanisms, credential.mechanism) == mechanisms.end()) continue;
    MOLDAU_CO_CHECK(co_await client::remove_scram_user(cluster, user, credential.mechanism));
    has_removed = true;
  }
  co_return has_removed;
}

boost::json::object user_json(const std::string& user, const std::vector<client::ScramCredentialInfo>& credentials) {
  boost::json::array names;
  for (const client::ScramCredentialInfo& credential : credentials)
    names.emplace_back(sasl::name_of(credential.mechanism));
  return {{"user", user}, {"mechanisms", std::move(names)}};
}

}  // namespace moldau::tooling
