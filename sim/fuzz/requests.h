// Builds the request for a scenario step, with one field set to an extreme value. Uses the reflection tables generated
// from schema/.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "fuzz/scenarios.h"
#include "protocol/json/value_type.h"
#include "runtime/simulated/random.h"

namespace moldau::sim::fuzz {

// A request field and the mutation applied to it.
struct Attack {
  std::vector<const protocol::FieldType*> path;  // chain of fields from the request root to the target field
  // For strings and bytes: longest, odd. For numbers: largest, odd. For records: a kind from batches.h. For arrays:
  //   distinct, same   as many elements as the node accepts
  //   named            likewise, with long strings in the enclosing structs
  //   beyond           far more elements than the node accepts
  //   flood            `distinct`, on many connections that never read the response
  std::string kind;
  bool is_on_array = false;

  [[nodiscard]] std::string name() const;  // such as topics.partitions:same
};

// Every attack on every field of the API's request.
[[nodiscard]] std::vector<Attack> attacks_on(const protocol::ApiInfo& api);

class RequestBuilder {
 public:
  // `variables` holds the initial value of each `$name`. `max_weight_bytes` is the node's request weight limit.
  RequestBuilder(Values variables, size_t max_weight_bytes, uint64_t seed)
      : variables(std::move(variables)), max_weight_bytes_(max_weight_bytes), random_(seed) {}

  struct Request {
    Bytes frame;  // including the size prefix
    int16_t version = 0;
    Listener listener = Listener::broker;
  };
  // `attack` may be null.
  [[nodiscard]] Request build(const Step& step, const Attack* attack, int64_t now_ms);
  // Stores the ids and epochs from `response` (without its size prefix) in `variables`. Returns the response's error
  // codes, or nullopt if the response cannot be decoded.
  [[nodiscard]] std::optional<std::string> capture(const Step& step, int16_t version, ByteView response);

  Values variables;

 private:
  size_t max_weight_bytes_;
  runtime::simulated::Random random_;
};

}  // namespace moldau::sim::fuzz
