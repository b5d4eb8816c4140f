// Finds the store that `moldau restore` and `moldau tiers` work on.
#pragma once

#include <optional>

#include "cli/config_file.h"
#include "cli/context.h"
#include "metadata/config/tiering_config.h"

namespace moldau::cli {

struct StoreConfig {
  metadata::LoadedConfig node;
  metadata::TieringConfig tiering;  // has a store
};

// Loads a node's configuration. Prints the error and returns null if it is invalid or names no store.
[[nodiscard]] std::optional<StoreConfig> load_store_config(const Context& context, const ConfigSource& source,
                                                           std::string_view advice);

}  // namespace moldau::cli
