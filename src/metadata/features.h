// The features of Kafka 4.4: supported levels, dependencies, and the record versions of each metadata.version. Constant
// data.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/persistent_map.h"
#include "protocol/version_range.h"

namespace moldau::metadata {

inline constexpr std::string_view metadata_version_feature = "metadata.version";
inline constexpr std::string_view kraft_version_feature = "kraft.version";
inline constexpr std::string_view eligible_leader_replicas_feature = "eligible.leader.replicas.version";

// Finalized levels by feature; never contains level 0.
using FeatureLevels = PersistentMap<std::string, int16_t>;

struct Feature {
  std::string_view name;
  protocol::VersionRange supported;
  // For feature levels 1 and 2: the lowest metadata.version at which a new cluster enables that level by default; 0 if
  // the level does not exist.
  std::array<int16_t, 2> default_since;
};

// Returns the features in the order of a new cluster's bootstrap records: metadata.version, then the others by name.
// kraft.version is last, because it is finalized by a control record rather than a FeatureLevelRecord.
[[nodiscard]] std::span<const Feature> supported_features();
// Null if the feature is unknown.
[[nodiscard]] const Feature* find_feature(std::string_view name);

// The properties of a metadata.version level: which records and record versions may be written (KIP-778).
struct MetadataVersion {
  int16_t level;
  std::string_view name;     // such as "4.3-IV0"
  bool did_metadata_change;  // whether the metadata format differs from the previous level
  int16_t register_broker_record_version;
  int16_t partition_record_version;  // version of PartitionRecord and PartitionChangeRecord

  [[nodiscard]] bool is_leader_epoch_bumped_on_isr_shrink() const { return level < 12; }
  [[nodiscard]] bool has_transactions() const { return level >= 13; }
  [[nodiscard]] bool has_controller_registration() const { return level >= 15; }
  [[nodiscard]] bool has_directory_assignment() const { return level >= 17; }
  [[nodiscard]] bool has_cordoned_log_dirs() const { return level >= 30; }
  [[nodiscard]] bool has_subnets_in_acls() const { return level >= 32; }
  [[nodiscard]] bool has_controller_unregistration() const { return level >= 33; }
  // Kafka before 4.4 reads a new cluster's bootstrap records from bootstrap.checkpoint, not from the first snapshot.
  [[nodiscard]] bool has_bootstrap_file() const { return level <= 30; }
};

inline constexpr int16_t minimum_metadata_version = 7;
inline constexpr int16_t latest_metadata_version = 33;
inline constexpr int16_t default_metadata_version = 33;  // for new clusters

// Null for unknown levels.
[[nodiscard]] const MetadataVersion* find_metadata_version(int16_t level);
// Accepts a release such as "4.3" or "4.3.1", which selects that release's latest level, or an exact name such as
// "4.3-IV0". Returns null if there is no match.
[[nodiscard]] const MetadataVersion* find_metadata_version(std::string_view release);

// The level that a new cluster with this metadata.version starts with.
[[nodiscard]] int16_t default_level(const Feature& feature, int16_t metadata_version);

// Returns an error that names each unsupported feature level and suggests a fix, or null if this release supports all
// the levels. Supporting a level does not imply that this node implements everything that the level enables.
[[nodiscard]] std::optional<std::string> unsupported_features(const FeatureLevels& finalized);

// Returns an error if a feature cannot have this level because of the levels of other features (KIP-1022); otherwise
// null.
[[nodiscard]] std::optional<std::string> unmet_dependency(std::string_view feature, int16_t level,
                                                          const FeatureLevels& others);

}  // namespace moldau::metadata
