// Cross-key constraints on a node's config, such as one value not exceeding another. As in Kafka, they are checked at
// startup and on dynamic broker config updates.
#pragma once

#include <string>
#include <vector>

#include "metadata/config/config_map.h"

namespace moldau::metadata {

// Appends a message for each violated constraint. Each value must already be individually valid.
void check_config_constraints(const ConfigMap& props, std::vector<std::string>& errors);

// Checks only the constraints that involve dynamic configs.
void check_dynamic_config_constraints(const ConfigMap& props, std::vector<std::string>& errors);

// Checks only the single-value constraints of dynamic configs, which are independent of all other configs.
void check_dynamic_config_ranges(const ConfigMap& props, std::vector<std::string>& errors);

// The directories in log.dirs, or in log.dir if log.dirs is unset.
[[nodiscard]] std::vector<std::string> configured_log_dirs(const ConfigMap& props);
// The directories in cordoned.log.dirs, not normalized; `*` expands to all log directories.
[[nodiscard]] std::vector<std::string> cordoned_log_dirs(const ConfigMap& props);

}  // namespace moldau::metadata
