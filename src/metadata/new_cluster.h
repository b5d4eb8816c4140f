// The initial feature levels of a new cluster, and the bootstrap records that finalize them. Follows the rules of
// `kafka-storage format`.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"
#include "metadata/features.h"
#include "metadata/metadata_record.h"

namespace moldau::metadata {

struct NewClusterFeatures {
  std::optional<std::string> release;  // such as "4.4" or "4.4-IV2"; null selects default_metadata_version
  std::map<std::string, int16_t, std::less<>> overrides;  // levels by feature name; the rest use the release's defaults
  bool has_dynamic_quorum = true;                         // voters are stored in the log (KIP-853), not in the config
};

// Returns a new cluster's feature levels, including kraft.version. The error identifies the invalid option and how to
// fix it.
[[nodiscard]] result<FeatureLevels, std::string> bootstrap_feature_levels(const NewClusterFeatures& features);

// Returns the FeatureLevelRecords that an empty metadata log begins with: metadata.version first, the others by name.
// kraft.version is omitted, because it is stored in a control record.
[[nodiscard]] MetadataRecords bootstrap_records(const FeatureLevels& levels);

}  // namespace moldau::metadata
