// Converts the options of `moldau storage format`, which match those of kafka-storage, into a StorageFormat.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "metadata/config/load_node_config.h"
#include "replicas/directories/directory_set.h"

namespace moldau::cli {

struct StorageOptions {
  std::string cluster_id;
  std::string release;                // such as 4.4 or 4.4-IV2; empty selects the default
  std::vector<std::string> features;  // NAME=LEVEL
  bool is_standalone = false;
  bool has_no_initial_controllers = false;
  std::string initial_controllers;  // ID@HOST:PORT:DIRECTORY_ID,...
  std::vector<std::string> scram_users;
};

// The error names the invalid or missing option and how to fix it.
[[nodiscard]] result<replicas::StorageFormat, std::string> storage_format_of(const StorageOptions& options,
                                                                             const metadata::LoadedConfig& config);

}  // namespace moldau::cli
