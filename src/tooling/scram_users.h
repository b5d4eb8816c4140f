// Changes SCRAM users for several mechanisms at once, and renders users as JSON.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "client/admin/scram_users.h"

namespace moldau::tooling {

using ScramMechanisms = std::vector<sasl::ScramMechanism>;

// The mechanism with this name, such as SCRAM-SHA-512, or both mechanisms for any other name.
[[nodiscard]] ScramMechanisms scram_mechanisms(std::string_view name = {});

// Creates the user, or replaces the user's password.
client::task<client::client_result<>> set_password(client::Cluster& cluster, std::string user, std::string password,
                                                   ScramMechanisms mechanisms);
// Removes the user's credentials for these mechanisms. Returns false if the user has none of them.
client::task<client::client_result<bool>> remove_password(client::Cluster& cluster, std::string user,
                                                          ScramMechanisms mechanisms);

// Returns {"user": "ann", "mechanisms": ["SCRAM-SHA-512"]}.
[[nodiscard]] boost::json::object user_json(const std::string& user,
                                            const std::vector<client::ScramCredentialInfo>& credentials);

}  // namespace moldau::tooling
