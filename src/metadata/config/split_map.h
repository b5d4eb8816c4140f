// The entries of a setting that is a map, KEY:VALUE,KEY:VALUE. A pure function.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "metadata/config/config_value.h"

namespace moldau::metadata {

// As split_list, but commas at the end are ignored, as in Kafka. The entries are not checked.
[[nodiscard]] inline std::vector<std::string> split_map(std::string_view text) {
  std::vector<std::string> entries = split_list(text);
  while (!entries.empty() && entries.back().empty()) entries.pop_back();
  return entries;
}

}  // namespace moldau::metadata
