#include "metadata/group_settings.h"

#include <algorithm>
#include <charconv>

namespace moldau::metadata {

int32_t group_setting(const MetadataImage& image, const std::string& group_id, const std::string& name,
                      const LimitedSetting& broker) {
  int32_t value = broker.value;
  for (const auto& [configs, key] :
       {std::pair(&image.find_configs(ResourceType::group, group_id), name),
        std::pair(&image.find_configs(ResourceType::broker, std::to_string(broker.node_id)), "group." + name),
        std::pair(&image.find_configs(ResourceType::broker, ""), "group." + name)}) {
    const auto set = configs->find(key);
    if (set == configs->end()) continue;
    std::from_chars(set->second.data(), set->second.data() + set->second.size(), value);
    break;
  }
  return std::clamp(value, broker.min, broker.max);
}

std::string group_setting(const MetadataImage& image, const std::string& group_id, const std::string& name,
                          std::string otherwise) {
  const auto& configs = image.find_configs(ResourceType::group, group_id);
  const auto set = configs.find(name);
  return set == configs.end() ? otherwise : set->second;
}

}  // namespace moldau::metadata
