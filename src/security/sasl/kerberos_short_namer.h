// Maps Kerberos principals to user names according to sasl.kerberos.principal.to.local.rules, using Kafka's grammar
// (derived from MIT's auth_to_local and Hadoop):
//
//   DEFAULT
//     In the default realm, maps alice@REALM to alice and kafka/host@REALM to kafka.
//   RULE:[N:FORMAT](MATCH)s/FROM/TO/g/L
//     For a principal with N components, expands $0 (realm), $1 and $2 in FORMAT.
//     Everything after `]` is optional. L and U convert to lower or upper case.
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

namespace moldau::sasl {

class KerberosShortNamer {
 public:
  // On failure, the error message starts with the invalid rule.
  [[nodiscard]] static result<KerberosShortNamer, std::string> parse(const std::vector<std::string>& rules,
                                                                     std::string default_realm);

  // The error explains why the principal cannot be mapped.
  [[nodiscard]] result<std::string, std::string> short_name(std::string_view principal) const;

 private:
  enum class LetterCase { keep, lower, upper };
  struct Rule {
    bool is_default = false;
    size_t component_count = 0;
    std::string format;
    std::shared_ptr<const re2::RE2> match;  // null matches any name
    std::shared_ptr<const re2::RE2> from;   // null if the rule has no substitution
    std::string to;
    bool is_global = false;
    LetterCase letter_case = LetterCase::keep;
  };
  [[nodiscard]] static result<Rule, std::string> parse_rule(const std::string& text);
  // Returns the mapped name, or nullopt if the rule does not apply. `parts` holds the realm, followed by the name
  // components.
  [[nodiscard]] std::optional<std::string> apply(const Rule& rule, const std::vector<std::string>& parts) const;

  std::vector<Rule> rules_;
  std::string default_realm_;
};

}  // namespace moldau::sasl
