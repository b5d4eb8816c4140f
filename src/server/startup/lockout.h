// Detects at startup whether the authorizer would lock out the cluster's own nodes or all administrators.
#pragma once

#include <string>
#include <vector>

#include "metadata/config/node_config.h"
#include "metadata/image.h"
#include "security/principal.h"

namespace moldau::server {

// Returns a message with advice for each problem. `image` holds the ACLs known to this node; `nodes` are the principals
// of the cluster's nodes (node_principals.h).
[[nodiscard]] std::vector<std::string> find_lockouts(const metadata::NodeConfig& config,
                                                     const metadata::MetadataImage& image,
                                                     const std::vector<security::Principal>& nodes);

}  // namespace moldau::server
