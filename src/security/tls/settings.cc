#include "security/tls/settings.h"

#include "base/text.h"

namespace moldau::tls {

static constexpr std::string_view ssl_prefix = "ssl.";

Settings::Settings(const Map& configs, std::string_view prefix) {
  for (const auto& [configured_key, text] : configs)
    if (configured_key.starts_with(ssl_prefix)) values_.insert_or_assign(configured_key, Value{text, configured_key});
  if (prefix.empty()) return;
  for (const auto& [configured_key, text] : configs) {
    if (!configured_key.starts_with(prefix)) continue;
    const std::string key = configured_key.substr(prefix.size());
    if (key.starts_with(ssl_prefix)) values_.insert_or_assign(key, Value{text, configured_key});
  }
}

const std::string* Settings::find(std::string_view key) const {
  const auto found = values_.find(key);
  return found == values_.end() || found->second.text.empty() ? nullptr : &found->second.text;
}

bool Settings::is_explicitly_empty(std::string_view key) const {
  const auto found = values_.find(key);
  return found != values_.end() && found->second.text.empty();
}

std::vector<std::string> Settings::list(std::string_view key) const {
  const std::string* text = find(key);
  return list_entries(text == nullptr ? std::string_view() : *text);
}

std::string Settings::configured_key(std::string_view key) const {
  const auto found = values_.find(key);
  return found == values_.end() ? std::string(key) : found->second.configured_key;
}

}  // namespace moldau::tls
