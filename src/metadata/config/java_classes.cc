#include "metadata/config/java_classes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "metadata/config/config_tables.h"
#include "metadata/config/config_value.h"
#include "metadata/config/generated_tables.h"

namespace moldau::metadata {

// Matches by suffix, because listener and mechanism names are arbitrary.
static const JavaClassKey* find_java_class_key(std::string_view name) {
  for (const JavaClassKey& key : generated::java_class_table) {
    if (!name.ends_with(key.name)) continue;
    const std::string_view prefix = name.substr(0, name.size() - key.name.size());
    if (prefix.empty() || (prefix.starts_with("listener.name.") && prefix.ends_with('.'))) return &key;
  }
  return nullptr;
}

result<void, std::string> check_java_classes(std::string_view name, std::string_view text) {
  const JavaClassKey* key = find_java_class_key(name);
  if (key == nullptr || trimmed(text).empty()) return {};
  const bool is_list = find_node_key(key->name)->type == ConfigType::list_;
  for (const std::string& class_name : is_list ? split_list(text) : std::vector{std::string(trimmed(text))}) {
    if (std::ranges::find(key->built_in, class_name) != key->built_in.end()) continue;
    constexpr size_t max_quoted_bytes = 200;
    const std::string alternatives =
        key->built_in.empty() ? "" : fmt::format(" Built in: {}", fmt::join(key->built_in, ", "));
    return fail(fmt::format("{}: {} is not supported, because Moldau cannot load Java classes. {}{}",
                            name.substr(0, max_quoted_bytes), class_name.substr(0, max_quoted_bytes), key->advice,
                            alternatives));
  }
  return {};
}

}  // namespace moldau::metadata
