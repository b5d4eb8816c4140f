// The keywords of JSON Schema that compare one value with constants: `type`, `const`, `enum`, `required`, and the
// bounds of numbers and sizes (JSON Schema Validation 2020-12, section 6; draft 4's boolean `exclusive*` too).
// json_schema.cc applies them to the parts of a document.
#pragma once

#include <boost/json/value.hpp>
#include <optional>
#include <string>

namespace moldau::serde {

// Returns why `value` violates one of these keywords of `schema`, if it does. In both, whole numbers must be int64.
// Throws std::invalid_argument if a keyword is malformed.
[[nodiscard]] std::optional<std::string> find_failed_assertion(const boost::json::object& schema,
                                                               const boost::json::value& value);

}  // namespace moldau::serde
