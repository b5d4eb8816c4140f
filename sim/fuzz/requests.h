// Makes the request of a story's step from the tables that schema/ generates, with one field taken to an extreme.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "fuzz/stories.h"
#include "protocol/json/value_type.h"
#include "runtime/simulated/random.h"

namespace moldau::sim::fuzz {

// What is done to which field of a request.
struct Attack {
  std::vector<const protocol::FieldType*> path;  // from the request to the field
  // Of a string or bytes: longest, odd. Of a number: largest, odd. Of records: a kind of batches.h. Of an array:
  //   distinct, same   as many elements as the node takes
  //   named            the same, and the strings around them are long
  //   beyond           many more than it takes
  //   flood            `distinct`, on many connections that read no response
  std::string kind;
  bool is_on_array = false;

  [[nodiscard]] std::string name() const;  // such as topics.partitions:same
};

// Every attack on every field of the API's request.
[[nodiscard]] std::vector<Attack> attacks_on(const protocol::ApiInfo& api);

class RequestMaker {
 public:
  // `known` gives the first values of `$name`. `max_weight_bytes`: of a request that the node takes.
  RequestMaker(Values known, size_t max_weight_bytes, uint64_t seed)
      : known(std::move(known)), max_weight_bytes_(max_weight_bytes), random_(seed) {}

  struct Request {
    Bytes frame;  // with its size
    int16_t version = 0;
    Listener listener = Listener::broker;
  };
  // `attack` may be null.
  [[nodiscard]] Request make(const Step& step, const Attack* attack, int64_t now_ms);
  // Learns ids and epochs from a response without its size. Returns its error codes, or null if it cannot be decoded.
  [[nodiscard]] std::optional<std::string> learn(const Step& step, int16_t version, ByteView response);

  Values known;

 private:
  size_t max_weight_bytes_;
  runtime::simulated::Random random_;
};

}  // namespace moldau::sim::fuzz
