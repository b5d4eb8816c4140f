// EffectiveConfig: a node's configuration with the dynamic settings applied. Plain data.
//
// Code that supports dynamic reconfiguration takes this type. A ConfigMap does not implicitly convert to it, so the
// static config cannot be passed by mistake. tools/check_config_readers.py relies on this distinction.
#pragma once

#include <utility>

#include "metadata/config/config_map.h"

namespace moldau::metadata {

struct EffectiveConfig : ConfigMap {
  explicit EffectiveConfig(ConfigMap merged) : ConfigMap(std::move(merged)) {}
};

}  // namespace moldau::metadata
