// Splits a map-valued config (KEY:VALUE,KEY:VALUE) into its entries. A pure function.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "metadata/config/config_value.h"

namespace moldau::metadata {

// Like split_list, but ignores trailing commas, as Kafka does. Does not validate the entries.
[[nodiscard]] inline std::vector<std::string> split_map(std::string_view text) {
  std::vector<std::string> entries = split_list(text);
  while (!entries.empty() && entries.back().empty()) entries.pop_back();
  return entries;
}

}  // namespace moldau::metadata
