#include "metadata/group_settings.h"

#include <algorithm>
#include <charconv>

namespace moldau::metadata {

int32_t group_setting(const MetadataImage& image, const std::string& group_id, const std::string& name,
                      const BoundedSetting& broker) {
  int32_t value = broker.value;
  for (const auto& [configs, key] :
       {std::pair(&image.find_configs(ResourceType::group, group_id), name),
        std::pair(&image.find_configs(ResourceType::broker, std::to_string(broker.node_id)), "group." + name),
        std::pair(&image.find_configs(ResourceType::broker, ""), "group." + name)}) {
    const auto entry = configs->find(key);
    if (entry == configs->end()) continue;
    std::from_chars(entry->second.data(), entry->second.data() + entry->second.size(), value);
    break;
  }
  return std::clamp(value, broker.min, broker.max);
}

std::string group_setting(const MetadataImage& image, const std::string& group_id, const std::string& name,
                          std::string default_value) {
  const auto& configs = image.find_configs(ResourceType::group, group_id);
  const auto entry = configs.find(name);
  return entry == configs.end() ? default_value : entry->second;
}

}  // namespace moldau::metadata
