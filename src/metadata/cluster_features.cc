#include "metadata/cluster_features.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

namespace moldau::metadata {

namespace {

protocol::VersionRange supported_levels(std::string_view feature) {
  const Feature* known = find_feature(feature);
  return known == nullptr ? protocol::VersionRange{0, 0} : known->supported;
}

}  // namespace

std::optional<std::string> feature_compatibility_error(const FeatureLevels& finalized,
                                                       std::string_view bootstrap_server) {
  std::vector<std::string> unsupported;
  std::vector<std::string> options;
  for (const auto& [name, level] : finalized) {
    const protocol::VersionRange supported = supported_levels(name);
    if (supported.contains(level)) continue;
    if (name == metadata_version_feature || name == kraft_version_feature)
      return fmt::format(
          "This broker cannot join the cluster, whose {} is {}: this release supports levels {} to {}, and the feature "
          "cannot be downgraded. Use a newer Moldau",
          name, level, supported.min, supported.max);
    unsupported.push_back(fmt::format("{} {}", name, level));
    options.push_back(fmt::format("--feature {}={}", name, supported.max));
  }
  if (unsupported.empty()) return std::nullopt;
  return fmt::format(
      "This broker cannot join the cluster yet, because it does not support these features: {}. It will join as soon "
      "as they are downgraded. To downgrade them, run: kafka-features --bootstrap-server {} downgrade {}",
      fmt::join(unsupported, ", "), bootstrap_server, fmt::join(options, " "));
}

}  // namespace moldau::metadata
