#include "cli/tiers/store_config.h"

namespace moldau::cli {

std::optional<StoreConfig> load_store_config(const Context& context, const ConfigSource& source,
                                             std::string_view advice) {
  auto node = load_config(source);
  if (!node) return std::nullopt;
  metadata::TieringConfig tiering = metadata::tiering_config(node->static_config).value();  // loading has checked it
  if (tiering.store) return StoreConfig{std::move(*node), std::move(tiering)};
  print_error(context, source.file.empty() ? "no store is given" : source.file + " names no store", advice);
  return std::nullopt;
}

}  // namespace moldau::cli
