// Compares the settings of a lost cluster with those of the node that restores it. Pure.
#pragma once

#include "metadata/config/load_node_config.h"
#include "metadata/metadata_record.h"

namespace moldau::tiers {

// The configs of the lost cluster's brokers.
struct FormerSettings {
  metadata::ConfigMap from_file;     // behavior_settings() of one of them; empty without a restore point
  metadata::ConfigMap cluster_wide;  // without secrets

  [[nodiscard]] static FormerSettings of(const metadata::MetadataRecords& snapshot);
  // The value of each topic config that a broker config supplies, for a broker with this file.
  [[nodiscard]] metadata::ConfigMap topic_defaults(const metadata::ConfigMap& static_config) const;
  // One line for each setting, other than those defaults, that `config` would change.
  [[nodiscard]] std::vector<std::string> differences(const metadata::LoadedConfig& config) const;
};

}  // namespace moldau::tiers
