// Under which names the nodes of a cluster know each other.
#pragma once

#include <vector>

#include "metadata/config/load_node_config.h"
#include "runtime/environment.h"
#include "security/principal.h"

namespace moldau::server {

// As which this node connects to brokers and controllers; the others are set up like it. Lacks those that only the
// other side can tell: of a token or of Kerberos. Expects settings that NodeSecurity has loaded.
[[nodiscard]] runtime::task<std::vector<security::Principal>> node_principals(runtime::Environment& environment,
                                                                              const metadata::NetworkConfig& network,
                                                                              const metadata::ConfigMap& config);

}  // namespace moldau::server
