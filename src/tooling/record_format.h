// Formats records for `moldau consume`, using a named format or a template.
//
// Named formats: value; key-value (separated by a tab); full (timestamp, topic-partition@offset, key, value, headers);
// json (an object). Templates: %t topic, %p partition, %o offset, %T timestamp in ms, %I timestamp as text, %k key,
// %v value, %h headers, %K and %V sizes of key and value, %% percent sign, \n \t \0 \\. Null keys and values print as
// empty text and have size -1.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/fetcher.h"

namespace moldau::tooling {

class RecordFormat {
 public:
  // `text` is either a format name or a template; a template must contain a '%'. Returns nullopt for an unknown name,
  // placeholder or escape sequence.
  [[nodiscard]] static std::optional<RecordFormat> parse(std::string_view text);

  // Formats one record. A newline is appended unless the template already contains \n or \0.
  [[nodiscard]] std::string operator()(const client::TopicPartition& partition,
                                       const client::FetchedRecord& record) const;

 private:
  bool is_json_ = false;
  std::vector<std::pair<std::string, char>> parts_;  // literal text and the field after it ('\0': none)
};

// Sets json[name] to `bytes` as a string, or to null if `bytes` is absent. Data that is not valid UTF-8 is
// base64-encoded and stored in json[name + "_base64"] instead.
void put_bytes(boost::json::object& json, std::string_view name, const std::optional<Bytes>& bytes);

}  // namespace moldau::tooling
