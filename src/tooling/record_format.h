// Formats records for `moldau consume`, using a named format or a template.
//
// Named formats: value; key-value (separated by a tab); full (timestamp, topic-partition@offset, key, value, headers);
// json (an object). Templates: %t topic, %p partition, %o offset, %T timestamp in ms, %I timestamp as text, %k key,
// %v value, %h headers, %K and %V sizes of key and value, %% percent sign, \n \t \0 \\. Null keys and values print as
// empty text and have size -1.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/fetcher.h"
#include "tooling/decoded_records.h"

namespace moldau::tooling {

class RecordFormat {
 public:
  // `text` is either a format name or a template; a template must contain a '%'. Returns nullopt for an unknown name,
  // placeholder or escape sequence. A `delimiter` follows each record in place of the newline; json takes none.
  [[nodiscard]] static std::optional<RecordFormat> parse(std::string_view text,
                                                         std::optional<std::string> delimiter = std::nullopt);

  // Formats one record, with the JSON of a decoded key or value in place of its bytes. A newline is appended unless
  // the template already contains \n or \0. With `is_for_terminal`, the record's control characters are escaped.
  [[nodiscard]] std::string operator()(const client::TopicPartition& partition, const client::FetchedRecord& record,
                                       const DecodedRecord& decoded = {}, bool is_for_terminal = false) const;

  [[nodiscard]] bool is_json() const { return is_json_; }
  // Whether the output includes the field of this placeholder, such as 'k'.
  [[nodiscard]] bool prints(char code) const;
  // Whether records end with a newline, and `formatted` has one that came from the record itself.
  [[nodiscard]] bool is_split(std::string_view formatted) const;

 private:
  bool is_json_ = false;
  std::vector<std::pair<std::string, char>> parts_;  // literal text and the field after it ('\0': none)
};

}  // namespace moldau::tooling
