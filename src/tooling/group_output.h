// Formats the output of `moldau group describe` as text or JSON.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "client/admin/configs.h"
#include "tooling/group_lag.h"

namespace moldau::tooling {

// Returns one line for each group-level override in `settings`.
[[nodiscard]] std::string group_settings_text(const client::ConfigEntries& settings);
[[nodiscard]] std::string group_text(const client::GroupDescription& group, const std::vector<PartitionLag>& lags,
                                     const client::ConfigEntries& settings = {});
[[nodiscard]] boost::json::object group_json(const client::GroupDescription& group,
                                             const std::vector<PartitionLag>& lags);

}  // namespace moldau::tooling
