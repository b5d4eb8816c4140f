#include "security/login/principal_mapping.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <span>

#include "base/text.h"

namespace moldau::security {
namespace {

bool is_digit(char c) { return c >= '0' && c <= '9'; }

// Consumes `rest` through the next unescaped '/' and returns the text before that slash, or nullopt if there is no such
// slash.
std::optional<std::string_view> consume_until_slash(std::string_view& rest) {
  for (size_t i = 0; i < rest.size(); ++i) {
    if (rest[i] == '\\') {
      ++i;
    } else if (rest[i] == '/') {
      const std::string_view part = rest.substr(0, i);
      rest.remove_prefix(i + 1);
      return part;
    }
  }
  return std::nullopt;
}

void skip_spaces(std::string_view& rest) {
  rest.remove_prefix(std::min(rest.find_first_not_of(" \t\r\n"), rest.size()));
}

// As in Java, a group reference consumes digits as long as they form a valid group number. A reference to a nonexistent
// group is kept literally.
std::string expand_replacement(std::string_view replacement, std::span<const re2::StringPiece> groups) {
  std::string text;
  for (size_t i = 0; i < replacement.size(); ++i) {
    if (replacement[i] == '\\' && i + 1 < replacement.size()) {
      text += replacement[++i];
      continue;
    }
    const bool is_reference = replacement[i] == '$' && i + 1 < replacement.size() && is_digit(replacement[i + 1]);
    size_t number = is_reference ? static_cast<size_t>(replacement[i + 1] - '0') : groups.size();
    if (number >= groups.size()) {
      text += replacement[i];
      continue;
    }
    for (++i; i + 1 < replacement.size() && is_digit(replacement[i + 1]); ++i) {
      const size_t extended_number = number * 10 + static_cast<size_t>(replacement[i + 1] - '0');
      if (extended_number >= groups.size()) break;
      number = extended_number;
    }
    text += std::string_view(groups[number].data(), groups[number].size());
  }
  return text;
}

}  // namespace

result<PrincipalMapping, std::string> PrincipalMapping::parse(std::string_view rules) {
  constexpr std::string_view default_rule = "DEFAULT";
  constexpr std::string_view rule_prefix = "RULE:";
  PrincipalMapping mapping;
  std::string_view rest = rules;
  while (true) {
    skip_spaces(rest);
    if (rest.empty()) return mapping;
    const std::string_view rule_text = rest;
    const auto invalid = [&rule_text](std::string_view reason) {
      return fail(fmt::format("{} at: {}", reason, rule_text));
    };
    if (rest.starts_with(default_rule)) {
      rest.remove_prefix(default_rule.size());
      mapping.rules_.emplace_back();
    } else if (rest.starts_with(rule_prefix)) {
      rest.remove_prefix(rule_prefix.size());
      const auto pattern = consume_until_slash(rest);
      const auto replacement = pattern ? consume_until_slash(rest) : std::nullopt;
      if (!replacement) return invalid("expected RULE:PATTERN/REPLACEMENT/, optionally followed by L or U,");
      Rule rule{.pattern = std::make_shared<const re2::RE2>(*pattern, re2::RE2::Quiet),
                .replacement = std::string(*replacement)};
      if (!rule.pattern->ok())
        return invalid(fmt::format("{} (lookaround and backreferences are not supported)", rule.pattern->error()));
      if (!rest.empty() && (rest.front() == 'L' || rest.front() == 'U')) {
        rule.letter_case = static_cast<Case>(rest.front());
        rest.remove_prefix(1);
      }
      mapping.rules_.push_back(std::move(rule));
    } else if (rest.front() != ',') {
      return invalid("expected DEFAULT or RULE:");
    }
    skip_spaces(rest);
    if (!rest.empty() && rest.front() != ',') return invalid("missing comma after the rule");
    if (!rest.empty()) rest.remove_prefix(1);
  }
}

// Kafka replaces every match in the name. Even if the first match spans the whole name, there can be a second: the
// empty string at the end.
std::string PrincipalMapping::replace_all(const Rule& rule, const std::string& name) {
  std::vector<re2::StringPiece> groups(static_cast<size_t>(rule.pattern->NumberOfCapturingGroups()) + 1);
  std::string text;
  size_t position = 0;
  size_t copied = 0;
  while (position <= name.size() && rule.pattern->Match(name, position, name.size(), re2::RE2::UNANCHORED,
                                                        groups.data(), static_cast<int>(groups.size()))) {
    const auto begin = static_cast<size_t>(groups[0].data() - name.data());
    text += std::string_view(name).substr(copied, begin - copied);
    text += expand_replacement(rule.replacement, groups);
    copied = begin + groups[0].size();
    position = groups[0].empty() ? copied + 1 : copied;
  }
  if (copied < name.size()) text += std::string_view(name).substr(copied);
  return text;
}

std::optional<std::string> PrincipalMapping::map(const std::string& distinguished_name) const {
  for (const Rule& rule : rules_) {
    if (rule.pattern == nullptr) return distinguished_name;
    if (!re2::RE2::FullMatch(distinguished_name, *rule.pattern)) continue;
    std::string name = replace_all(rule, distinguished_name);
    if (rule.letter_case == Case::lower) return lower_case(name);
    if (rule.letter_case == Case::upper) return upper_case(name);
    return name;
  }
  return std::nullopt;
}

}  // namespace moldau::security
