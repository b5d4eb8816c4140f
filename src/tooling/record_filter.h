// Finds records by what a user sees: text in the parsed JSON of a key or value, and conditions on its fields. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "tooling/decoded_records.h"

namespace moldau::tooling {

// Whether the bytes or their decoded JSON contain `text`. In JSON, escapes and the whitespace between tokens do not
// count.
[[nodiscard]] bool contains_text(const std::optional<Bytes>& bytes, const serde::Decoded& decoded,
                                 std::string_view text);

class FieldFilter {
 public:
  // Parses conditions that are joined by " and ", such as `customer.city=Bern and total>=100`. The operators are =, !=,
  // <, <=, >, >= and ~ (contains). A path starts in the value, unless it begins with `key`. Empty text matches all
  // records.
  [[nodiscard]] static result<FieldFilter, std::string> parse(std::string_view text);

  [[nodiscard]] bool is_empty() const { return conditions_.empty(); }
  // A condition holds if it does for any element of the arrays on its path; never for a missing field.
  [[nodiscard]] bool matches(const client::FetchedRecord& record, const DecodedRecord& decoded) const;

  struct Condition {
    bool is_on_key = false;
    std::vector<std::string> path;
    std::string comparison;
    std::string operand;
  };

 private:
  std::vector<Condition> conditions_;
};

}  // namespace moldau::tooling
