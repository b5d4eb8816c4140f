// EffectiveConfig: a node's configuration with the dynamic settings applied. Plain data.
//
// Code that follows changes of a setting at run time takes this type, which the file's ConfigMap does not convert to.
// tools/check_config_readers.py relies on that.
#pragma once

#include <utility>

#include "metadata/config/config_map.h"

namespace moldau::metadata {

struct EffectiveConfig : ConfigMap {
  explicit EffectiveConfig(ConfigMap merged) : ConfigMap(std::move(merged)) {}
};

}  // namespace moldau::metadata
