#include "oauth/settings.h"

#include <fmt/format.h>

#include <charconv>

#include "base/letter_case.h"

namespace moldau::oauth {
namespace {

std::string_view without_blanks(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  const auto begin = text.find_first_not_of(blanks);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(blanks) + 1 - begin);
}

}  // namespace

std::optional<std::string> Settings::text(std::string_view key) const {
  const auto found = given_.find(key);
  if (found == given_.end() || without_blanks(found->second).empty()) return std::nullopt;
  return std::string(without_blanks(found->second));
}

std::string Settings::text_or(std::string_view key, std::string_view otherwise) const {
  return text(key).value_or(std::string(otherwise));
}

std::vector<std::string> Settings::list(std::string_view key) const {
  std::vector<std::string> entries;
  const std::string all = text_or(key, "");
  for (std::string_view rest = all; !rest.empty();) {
    const auto comma = std::min(rest.find(','), rest.size());
    if (const auto entry = without_blanks(rest.substr(0, comma)); !entry.empty()) entries.emplace_back(entry);
    rest.remove_prefix(std::min(comma + 1, rest.size()));
  }
  return entries;
}

bool Settings::is_true(std::string_view key) const { return lower_case(text_or(key, "")) == "true"; }

result<int64_t, std::string> Settings::number_or(std::string_view key, int64_t otherwise) const {
  const auto given = text(key);
  if (!given) return otherwise;
  int64_t number = 0;
  const auto [end, error] = std::from_chars(given->data(), given->data() + given->size(), number);
  if (error != std::errc() || end != given->data() + given->size() || number < 0)
    return fail(fmt::format("{}: '{}' is not a non-negative integer", key, *given));
  return number;
}

result<std::string, std::string> Settings::url(std::string_view key) const {
  const auto given = text(key);
  if (!given) return fail(fmt::format("{}: this identity provider URL is required for OAUTHBEARER", key));
  const std::string scheme = lower_case(std::string_view(*given).substr(0, given->find(':')));
  if (scheme != "http" && scheme != "https" && scheme != "file")
    return fail(fmt::format("{}: '{}' must begin with https:, http: or file:", key, *given));
  return scheme + given->substr(scheme.size());
}

std::optional<std::string> path_of_file_url(std::string_view url) {
  if (!url.starts_with("file:")) return std::nullopt;
  url.remove_prefix(5);
  if (url.starts_with("//")) url.remove_prefix(std::min(url.find('/', 2), url.size()));
  return std::string(url);
}

}  // namespace moldau::oauth
