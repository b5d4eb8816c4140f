// Determines the principals with which the cluster's nodes authenticate to each other.
#pragma once

#include <vector>

#include "metadata/config/load_node_config.h"
#include "runtime/environment.h"
#include "security/principal.h"

namespace moldau::server {

// The principals with which this node connects to brokers and controllers; other nodes are assumed to be configured the
// same way. Omits token and Kerberos principals, which only the server can determine. NodeSecurity must already have
// loaded the config.
[[nodiscard]] runtime::task<std::vector<security::Principal>> node_principals(runtime::Environment& environment,
                                                                              const metadata::NetworkConfig& network,
                                                                              const metadata::ConfigMap& config,
                                                                              bool are_brokers_included = true);

}  // namespace moldau::server
