#include "metadata/config/retired_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "metadata/config/config.h"

namespace moldau::metadata {

std::vector<std::string> retired_settings_errors(const MetadataImage& image) {
  constexpr size_t max_reported_topics = 20;
  std::vector<std::string> lines;
  size_t topics = 0;
  for (const auto& [resource, settings] : image.configs) {
    if (resource.type != ResourceType::topic) continue;
    std::vector<std::string_view> keys;
    for (const std::string_view key : retired_topic_keys)
      if (settings->unparsed().contains(key)) keys.push_back(key);
    if (keys.empty() || ++topics > max_reported_topics) continue;
    lines.push_back(
        fmt::format("topic {} no longer delays records: consumers see all of them, including those that were not yet "
                    "due. Remove {} from it. {}",
                    resource.name, fmt::join(keys, " and "), retired_keys_advice));
  }
  if (topics > max_reported_topics)
    lines.push_back(fmt::format("{} more topics have moldau.delivery.* settings, which have no effect",
                                topics - max_reported_topics));
  return lines;
}

}  // namespace moldau::metadata
