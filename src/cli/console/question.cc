#include "cli/console/question.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace moldau::cli::console {

static int hex_digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  const char lower = static_cast<char>(c | 0x20);
  return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

// %41 -> A. Malformed escapes stay as they are.
static std::string decode_percent(std::string_view text, bool plus_is_space) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    const int high = text[i] == '%' && i + 2 < text.size() ? hex_digit(text[i + 1]) : -1;
    const int low = high >= 0 ? hex_digit(text[i + 2]) : -1;
    if (low >= 0) {
      decoded += static_cast<char>(high * 16 + low);
      i += 2;
    } else {
      decoded += plus_is_space && text[i] == '+' ? ' ' : text[i];
    }
  }
  return decoded;
}

template <class Take>
static void for_each_part(std::string_view text, char separator, Take take) {
  while (!text.empty()) {
    const size_t end = std::min(text.find(separator), text.size());
    if (end > 0) take(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
}

std::optional<Question> read_question(std::string_view method, std::string_view target) {
  constexpr std::string_view prefix = "/api/";
  if (!target.starts_with(prefix)) return std::nullopt;
  target.remove_prefix(prefix.size());
  Question question{.method = std::string(method)};
  const size_t mark = std::min(target.find('?'), target.size());
  for_each_part(target.substr(0, mark), '/',
                [&](std::string_view part) { question.path.push_back(decode_percent(part, false)); });
  for_each_part(target.substr(std::min(mark + 1, target.size())), '&', [&](std::string_view part) {
    const size_t equals = std::min(part.find('='), part.size());
    question.query.insert_or_assign(decode_percent(part.substr(0, equals), true),
                                    decode_percent(part.substr(std::min(equals + 1, part.size())), true));
  });
  return question;
}

std::string_view Question::argument(std::string_view name) const {
  const auto found = query.find(name);
  return found == query.end() ? std::string_view() : found->second;
}

int64_t Question::number(std::string_view name, int64_t otherwise, int64_t least, int64_t most) const {
  const std::string_view text = argument(name);
  int64_t number = otherwise;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return otherwise;
  return std::clamp(number, least, most);
}

std::optional<std::string> Question::text(std::string_view name) const {
  const auto* found = body.if_contains(name);
  if (found == nullptr || !found->is_string()) return std::nullopt;
  return std::string(found->get_string());
}

client::Error invalid_question(std::string message) {
  return {.kind = client::Error::Kind::invalid, .message = std::move(message)};
}

client_result<std::vector<client::ConfigChange>> changes_in(const Question& question) {
  std::vector<client::ConfigChange> changes;
  const auto* settings = question.body.if_contains("settings");
  if (settings == nullptr) return changes;
  if (!settings->is_object()) return fail(invalid_question("settings is not an object"));
  for (const auto& [name, value] : settings->get_object()) {
    if (!value.is_string() && !value.is_null())
      return fail(invalid_question(fmt::format("the value of {} is not a text", std::string_view(name))));
    changes.push_back({.name = std::string(name),
                       .value = value.is_null() ? std::nullopt : std::optional(std::string(value.get_string()))});
  }
  return changes;
}

boost::json::value known(int64_t number) {
  return number < 0 ? boost::json::value(nullptr) : boost::json::value(number);
}

}  // namespace moldau::cli::console
