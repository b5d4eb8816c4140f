// Finds the store that `moldau backup`, `moldau restore` and `moldau tiers` work on.
#pragma once

#include <optional>

#include "cli/arguments.h"
#include "cli/config_file.h"
#include "cli/session.h"
#include "metadata/config/tiering_config.h"
#include "objects/object_store.h"

namespace moldau::cli {

struct StoreConfig {
  metadata::LoadedConfig node;
  metadata::TieringConfig tiering;  // has a store
};

// Loads a node's configuration. Prints the error and returns null if it is invalid or names no store.
[[nodiscard]] std::optional<StoreConfig> load_store_config(const Context& context, const ConfigSource& source,
                                                           std::string_view advice);

// With neither of these, the store is that of the cluster, with the credentials of the environment.
struct StoreArguments {
  std::string store;
  ConfigSource config;
};
void add_store_options(Command& command, StoreArguments& arguments);

// The cluster is only contacted if `work` does that, or to find its store.
using StoreWork = std::function<task<ExitCode>(client::Cluster&, objects::StorePtr)>;
[[nodiscard]] ExitCode run_with_store(const Context& context, StoreArguments arguments, const StoreWork& work);

// Parses the value of --at: a time, or a duration before now. Empty text yields null.
[[nodiscard]] result<std::optional<int64_t>, std::string> parse_point_time(const std::string& text);

}  // namespace moldau::cli
