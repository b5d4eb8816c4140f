// Finds out at the start whether the authorizer would shut out the cluster's own nodes, or every administrator.
#pragma once

#include <string>
#include <vector>

#include "metadata/config/node_config.h"
#include "metadata/image.h"
#include "security/principal.h"

namespace moldau::server {

// A sentence for each problem, which says what to do. `image` has the ACLs, as far as this node knows them; `nodes` are
// the principals of the cluster's nodes (node_principals.h).
[[nodiscard]] std::vector<std::string> lockouts(const metadata::NodeConfig& config,
                                                const metadata::MetadataImage& image,
                                                const std::vector<security::Principal>& nodes);

}  // namespace moldau::server
