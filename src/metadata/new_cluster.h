// What a new cluster starts with: its feature levels, and the records that finalize them. The rules are those of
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
  std::optional<std::string> release;                  // 4.4 or 4.4-IV2; null: that of default_metadata_version
  std::map<std::string, int16_t, std::less<>> chosen;  // levels by name; the others follow from the release
  bool has_dynamic_quorum = true;                      // the metadata names the voters (KIP-853), not a setting
};

// Includes kraft.version. The error names the choice that is wrong, and says what to do.
[[nodiscard]] result<FeatureLevels, std::string> levels_of_new_cluster(const NewClusterFeatures& features);

// Returns the FeatureLevelRecords that an empty metadata log begins with: metadata.version first, the others by name.
// kraft.version has none.
[[nodiscard]] MetadataRecords bootstrap_records(const FeatureLevels& levels);

}  // namespace moldau::metadata
