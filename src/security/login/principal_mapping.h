// PrincipalMapping: maps a client certificate's distinguished name to a principal name, according to
// ssl.principal.mapping.rules (KIP-371):
//
//   DEFAULT                      the whole name
//   RULE:PATTERN/REPLACEMENT/    applies REPLACEMENT to a name that PATTERN matches in full; $1 is the
//                                first capture group. A trailing L or U converts to lower or upper case
//
// Rules are comma-separated; the first match wins. Immutable and safe to use from any shard.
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
  // The error is a sentence fragment that quotes the invalid rule.
  [[nodiscard]] static result<PrincipalMapping, std::string> parse(std::string_view rules);

  // Returns nullopt if no rule matches, in which case the client is rejected.
  [[nodiscard]] std::optional<std::string> map(const std::string& distinguished_name) const;

 private:
  enum class Case : char { unchanged = 0, lower = 'L', upper = 'U' };
  struct Rule {
    std::shared_ptr<const re2::RE2> pattern;  // null for the DEFAULT rule
    std::string replacement;
    Case letter_case = Case::unchanged;
  };
  static std::string replace_all(const Rule& rule, const std::string& name);

  std::vector<Rule> rules_;
};

}  // namespace moldau::security
