#include "metadata/new_cluster.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

namespace moldau::metadata {

static result<int16_t, std::string> metadata_version_of(const NewClusterFeatures& features) {
  const auto explicit_level = features.overrides.find(metadata_version_feature);
  if (explicit_level != features.overrides.end() && features.release)
    return fail(std::string("specify either a release version or metadata.version, not both"));
  if (explicit_level != features.overrides.end()) return explicit_level->second;
  if (!features.release) return default_metadata_version;
  if (const MetadataVersion* version = find_metadata_version(*features.release)) return version->level;
  return fail(fmt::format("release {} is unknown: choose one from 3.3 to 4.4", *features.release));
}

static result<void, std::string> check_feature_override(const std::string& name, int16_t level,
                                                        bool has_dynamic_quorum) {
  const Feature* feature = find_feature(name);
  if (feature == nullptr)
    return fail(fmt::format("unknown feature {}: the features are {}", name,
                            fmt::join(supported_features() | std::views::transform(&Feature::name), ", ")));
  if (!feature->supported.contains(level))
    return fail(fmt::format("{} cannot be {}: this release supports {} to {}", name, level, feature->supported.min,
                            feature->supported.max));
  if (name == kraft_version_feature && level != (has_dynamic_quorum ? 1 : 0))
    return fail(std::string("kraft.version must be 0 if controller.quorum.voters is set, and 1 otherwise"));
  return {};
}

result<FeatureLevels, std::string> bootstrap_feature_levels(const NewClusterFeatures& features) {
  for (const auto& [name, level] : features.overrides)
    MOLDAU_CHECK(check_feature_override(name, level, features.has_dynamic_quorum));
  MOLDAU_TRY(const int16_t metadata_version, metadata_version_of(features));
  FeatureLevels levels;
  for (const Feature& feature : supported_features()) {
    const auto explicit_level = features.overrides.find(feature.name);
    int16_t level = default_level(feature, metadata_version);
    if (explicit_level != features.overrides.end()) level = explicit_level->second;
    if (feature.name == kraft_version_feature) level = features.has_dynamic_quorum ? 1 : 0;
    if (level > 0) levels.insert_or_assign(std::string(feature.name), level);
  }
  for (const auto& [name, level] : levels)
    if (const auto unmet = unmet_dependency(name, level, levels)) return fail(*unmet);
  return levels;
}

MetadataRecords bootstrap_records(const FeatureLevels& levels) {
  MetadataRecords records;
  for (const Feature& feature : supported_features()) {
    const int16_t* level = levels.find(feature.name);
    if (level == nullptr || feature.name == kraft_version_feature) continue;
    protocol::FeatureLevelRecord record;
    record.name = feature.name;
    record.feature_level = *level;
    records.push_back({std::move(record), 0});
  }
  return records;
}

}  // namespace moldau::metadata
