// PrincipalMapping: from the name in a client's certificate to that of its principal, by the rules of
// ssl.principal.mapping.rules:
//
//   DEFAULT                      the whole name
//   RULE:PATTERN/REPLACEMENT/    what REPLACEMENT makes of a name that PATTERN matches from end to end; $1 is the
//                                pattern's first group. L or U behind it: in lower or upper case
//
// Rules are separated by commas; the first that matches counts. Immutable; any shard.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace moldau::security {

class PrincipalMapping {
 public:
  // The error is the end of a sentence that names the rule.
  [[nodiscard]] static result<PrincipalMapping, std::string> parse(std::string_view rules);

  // Nothing if no rule matches: such a client is refused.
  [[nodiscard]] std::optional<std::string> map(const std::string& distinguished_name) const;

 private:
  enum class Case : char { as_is = 0, lower = 'L', upper = 'U' };
  struct Rule {
    std::shared_ptr<const re2::RE2> pattern;  // null: DEFAULT
    std::string replacement;
    Case letters = Case::as_is;
  };
  static std::string replace_all(const Rule& rule, const std::string& name);

  std::vector<Rule> rules_;
};

}  // namespace moldau::security
