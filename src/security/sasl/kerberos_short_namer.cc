#include "security/sasl/kerberos_short_namer.h"

#include <re2/re2.h>

#include <utility>

#include "base/text.h"

namespace moldau::sasl {
namespace {

bool is_decimal(char c) { return c >= '0' && c <= '9'; }

// Returns null if the regular expression is invalid.
std::shared_ptr<const re2::RE2> compile(const std::string& expression) {
  re2::RE2::Options options;
  options.set_log_errors(false);
  auto compiled = std::make_shared<const re2::RE2>(expression, options);
  return compiled->ok() ? compiled : nullptr;
}

// Converts a replacement string from Java syntax ($1, \$) to RE2 syntax (\1, $).
std::string re2_replacement(std::string_view java) {
  std::string text;
  for (size_t i = 0; i < java.size(); ++i) {
    if (java[i] == '$' && i + 1 < java.size() && is_decimal(java[i + 1])) {
      text += '\\';
      continue;
    }
    if (java[i] == '\\' && i + 1 < java.size()) ++i;
    if (java[i] == '\\') text += '\\';
    text += java[i];
  }
  return text;
}

// Expands $0, $1 and $2 from `parts`. Returns nullopt if `format` contains any other reference.
std::optional<std::string> expand_format(std::string_view format, const std::vector<std::string>& parts) {
  std::string text;
  for (size_t i = 0; i < format.size(); ++i) {
    if (format[i] != '$') {
      text += format[i];
      continue;
    }
    const bool is_last_digit = i + 2 >= format.size() || !is_decimal(format[i + 2]);
    if (i + 1 >= format.size() || !is_decimal(format[i + 1]) || !is_last_digit) return std::nullopt;
    const auto index = static_cast<size_t>(format[++i] - '0');
    if (index >= parts.size()) return std::nullopt;
    text += parts[index];
  }
  return text;
}

// Returns the realm, followed by the one or two name components. Empty if the principal is malformed or has no realm.
std::vector<std::string> split_principal(std::string_view principal) {
  const auto at = principal.find('@');
  if (at == std::string_view::npos) return {};
  const auto name = principal.substr(0, at);
  const auto realm = principal.substr(at + 1);
  if (realm.find_first_of("/@") != std::string_view::npos) return {};
  const auto slash = name.find('/');
  if (slash == std::string_view::npos) return {std::string(realm), std::string(name)};
  if (name.find('/', slash + 1) != std::string_view::npos) return {};
  return {std::string(realm), std::string(name.substr(0, slash)), std::string(name.substr(slash + 1))};
}

}  // namespace

result<KerberosShortNamer, std::string> KerberosShortNamer::parse(const std::vector<std::string>& rules,
                                                                  std::string default_realm) {
  KerberosShortNamer short_namer;
  short_namer.default_realm_ = std::move(default_realm);
  for (const std::string& text : rules) {
    MOLDAU_TRY(auto rule, parse_rule(text));
    short_namer.rules_.push_back(std::move(rule));
  }
  return short_namer;
}

result<KerberosShortNamer::Rule, std::string> KerberosShortNamer::parse_rule(const std::string& text) {
  if (text == "DEFAULT") return Rule{.is_default = true};
  static const re2::RE2 grammar(R"(RULE:\[(\d{1,3}):([^\]]*)\](\(([^)]*)\))?(s/([^/]*)/([^/]*)/(g?))?/?([LU]?))");
  Rule rule;
  std::string match_clause;
  std::string match;
  std::string substitution;
  std::string from;
  std::string to;
  std::string global;
  std::string letter_case;
  if (!re2::RE2::FullMatch(text, grammar, &rule.component_count, &rule.format, &match_clause, &match, &substitution,
                           &from, &to, &global, &letter_case))
    return fail("'" + text + "' is neither DEFAULT nor RULE:[N:FORMAT](MATCH)s/FROM/TO/g/L");
  if (!expand_format(rule.format, std::vector<std::string>(rule.component_count + 1)))
    return fail("'" + text + "': each $ must be followed by a number from 0 to " +
                std::to_string(rule.component_count));
  if (!match_clause.empty() && !(rule.match = compile(match)))
    return fail("'" + text + "': '" + match + "' is not a valid RE2 regular expression");
  if (!substitution.empty()) {
    rule.from = compile(from);
    if (!rule.from) return fail("'" + text + "': '" + from + "' is not a valid RE2 regular expression");
    rule.to = re2_replacement(to);
    std::string problem;
    if (!rule.from->CheckRewriteString(rule.to, &problem))
      return fail("'" + text + "': '" + to + "' refers to a group that '" + from + "' does not have");
  }
  rule.is_global = global == "g";
  rule.letter_case = letter_case == "L" ? LetterCase::lower : letter_case == "U" ? LetterCase::upper : LetterCase::keep;
  return rule;
}

std::optional<std::string> KerberosShortNamer::apply(const Rule& rule, const std::vector<std::string>& parts) const {
  if (rule.is_default) return parts[0] == default_realm_ ? std::optional(parts[1]) : std::nullopt;
  if (parts.size() != rule.component_count + 1) return std::nullopt;
  std::string name = *expand_format(rule.format, parts);
  if (rule.match && !re2::RE2::FullMatch(name, *rule.match)) return std::nullopt;
  if (rule.from) {
    if (rule.is_global)
      re2::RE2::GlobalReplace(&name, *rule.from, rule.to);
    else
      re2::RE2::Replace(&name, *rule.from, rule.to);
  }
  return name;
}

result<std::string, std::string> KerberosShortNamer::short_name(std::string_view principal) const {
  if (principal.find('@') == std::string_view::npos) return std::string(principal);
  const auto parts = split_principal(principal);
  if (parts.empty()) return fail(std::string("it has more than two components before its realm"));
  for (const Rule& rule : rules_) {
    const auto name = apply(rule, parts);
    if (!name) continue;
    if (name->find_first_of("/@") != std::string::npos)
      return fail("a rule in sasl.kerberos.principal.to.local.rules produces '" + *name +
                  "', which contains a slash or an @");
    if (name->empty())
      return fail(std::string("a rule in sasl.kerberos.principal.to.local.rules produces an empty name"));
    if (rule.letter_case == LetterCase::lower) return lower_case(*name);
    if (rule.letter_case == LetterCase::upper) return upper_case(*name);
    return *name;
  }
  return fail(std::string("no rule in sasl.kerberos.principal.to.local.rules matches"));
}

}  // namespace moldau::sasl
