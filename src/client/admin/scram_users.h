// Describes and alters a cluster's SCRAM credentials (KIP-554).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "security/sasl/scram.h"

namespace moldau::client {

struct ScramCredentialInfo {
  sasl::ScramMechanism mechanism;
  int32_t iterations = sasl::min_scram_iterations;
};

// Returns the SCRAM mechanisms and iteration counts of all users, keyed by user name.
task<client_result<std::map<std::string, std::vector<ScramCredentialInfo>>>> describe_scram_users(Cluster& cluster);
// Creates the user, or replaces the user's password. Only the salted password is sent to the broker.
task<client_result<>> upsert_scram_user(Cluster& cluster, std::string user, std::string password,
                                        ScramCredentialInfo credential);
task<client_result<>> remove_scram_user(Cluster& cluster, std::string user, sasl::ScramMechanism mechanism);

}  // namespace moldau::client
