#include "security/oauth/settings.h"

#include <fmt/format.h>

#include "base/text.h"

namespace moldau::oauth {
std::optional<std::string> Settings::get_string(std::string_view key) const {
  const auto found = configs_.find(key);
  if (found == configs_.end() || trimmed(found->second).empty()) return std::nullopt;
  return std::string(trimmed(found->second));
}

std::string Settings::get_string_or(std::string_view key, std::string_view default_value) const {
  return get_string(key).value_or(std::string(default_value));
}

std::vector<std::string> Settings::get_list(std::string_view key) const { return list_entries(get_string_or(key, "")); }

bool Settings::get_bool(std::string_view key) const { return lower_case(get_string_or(key, "")) == "true"; }

result<int64_t, std::string> Settings::get_int_or(std::string_view key, int64_t default_value) const {
  const auto raw = get_string(key);
  if (!raw) return default_value;
  if (const auto number = parse_number(*raw, 0)) return *number;
  return fail(fmt::format("{}: '{}' is not a non-negative integer", key, *raw));
}

result<std::string, std::string> Settings::get_url(std::string_view key) const {
  const auto raw = get_string(key);
  if (!raw) return fail(fmt::format("{}: this identity provider URL is required for OAUTHBEARER", key));
  const std::string scheme = lower_case(std::string_view(*raw).substr(0, raw->find(':')));
  if (scheme != "http" && scheme != "https" && scheme != "file")
    return fail(fmt::format("{}: '{}' must begin with https:, http: or file:", key, without_userinfo(*raw)));
  return scheme + raw->substr(scheme.size());
}

std::optional<std::string> path_of_file_url(std::string_view url) {
  if (!url.starts_with("file:")) return std::nullopt;
  url.remove_prefix(5);
  if (url.starts_with("//")) url.remove_prefix(std::min(url.find('/', 2), url.size()));
  return std::string(url);
}

std::string without_userinfo(std::string url) {
  const size_t begin = url.find("//");
  if (begin == std::string::npos) return url;
  const size_t at = url.rfind('@', url.find('/', begin + 2));
  if (at != std::string::npos && at > begin) url.erase(begin + 2, at - begin - 1);
  return url;
}

}  // namespace moldau::oauth
