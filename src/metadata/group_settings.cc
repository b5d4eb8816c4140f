#include "metadata/group_settings.h"

#include <algorithm>

namespace moldau::metadata {

int32_t group_setting(const MetadataImage& image, const std::string& group_id, const std::string& name,
                      const BoundedSetting& broker) {
  const ConfigValue* value = image.config_of(ResourceType::group, group_id).find(name);
  for (const std::string& node : {std::to_string(broker.node_id), std::string()})
    if (value == nullptr) value = image.config_of(ResourceType::broker, node).find("group." + name);
  return std::clamp(value == nullptr ? broker.value : static_cast<int32_t>(std::get<int64_t>(*value)), broker.min,
                    broker.max);
}

}  // namespace moldau::metadata
