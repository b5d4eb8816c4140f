// EffectiveConfig: a node's configuration with the dynamic settings applied. Plain data.
//
// Code that supports dynamic reconfiguration takes this type, to which the static ConfigMap does not implicitly
// convert. tools/check_config_readers.py relies on that.
#pragma once

#include <utility>

#include "metadata/config/config_map.h"

namespace moldau::metadata {

struct EffectiveConfig : ConfigMap {
  explicit EffectiveConfig(ConfigMap merged) : ConfigMap(std::move(merged)) {}
};

}  // namespace moldau::metadata
