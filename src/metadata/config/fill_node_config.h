// Populates each NodeConfig field from its config key. Listeners are handled in listeners.h.
#pragma once

#include <string>
#include <vector>

#include "metadata/config/config_map.h"
#include "metadata/config/node_config.h"

namespace moldau::metadata {

// Each value must already be individually valid. Appends to `errors` for an inconsistent quorum config, missing or
// duplicate log directories, and invalid socket buffer sizes, HTTP listener or super.users.
void fill_node_config(const ConfigMap& props, NodeConfig& node, std::vector<std::string>& errors);

}  // namespace moldau::metadata
