#include "metadata/cluster_features.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

namespace moldau::metadata {

namespace {

protocol::VersionRange served_levels(std::string_view feature) {
  const Feature* known = find_feature(feature);
  return known == nullptr ? protocol::VersionRange{0, 0} : known->supported;
}

}  // namespace

std::optional<std::string> obstacle_to_joining(const FeatureLevels& finalized, std::string_view bootstrap_server) {
  std::vector<std::string> too_high;
  std::vector<std::string> options;
  for (const auto& [name, level] : finalized) {
    const protocol::VersionRange served = served_levels(name);
    if (served.contains(level)) continue;
    if (name == metadata_version_feature || name == kraft_version_feature)
      return fmt::format(
          "This broker cannot join the cluster, whose {} is {}: this release supports levels {} to {}, and the feature "
          "cannot be downgraded. Use a newer Moldau",
          name, level, served.min, served.max);
    too_high.push_back(fmt::format("{} {}", name, level));
    options.push_back(fmt::format("--feature {}={}", name, served.max));
  }
  if (too_high.empty()) return std::nullopt;
  return fmt::format(
      "This broker cannot join the cluster yet, because it does not support these features: {}. It will join as soon "
      "as they are downgraded. To downgrade them, run: kafka-features --bootstrap-server {} downgrade {}",
      fmt::join(too_high, ", "), bootstrap_server, fmt::join(options, " "));
}

}  // namespace moldau::metadata
