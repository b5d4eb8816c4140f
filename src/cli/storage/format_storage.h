// Formats the log directories of a node, as `moldau storage format` does.
#pragma once

#include <string>
#include <vector>

#include "cli/storage/options.h"

namespace moldau::cli {

// Returns the directories that were formatted. An already formatted directory is an error unless `ignore_formatted` is
// set.
[[nodiscard]] result<std::vector<std::string>, std::string> format_storage(const metadata::NodeConfig& config,
                                                                           const replicas::StorageFormat& format,
                                                                           bool ignore_formatted);

}  // namespace moldau::cli
