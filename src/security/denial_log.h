// DenialLog: tells the operator who was denied what, from where, and by which rule, as Kafka's kafka.authorizer.logger
// does. Clients retry, and strangers probe, so it repeats nothing within a minute.
//
// One per shard, used only there.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/line_limit.h"
#include "security/authorizer.h"

namespace moldau::security {

class DenialLog {
 public:
  // `now_ms` is monotonic.
  explicit DenialLog(std::function<int64_t()> now_ms) : limit_(std::move(now_ms)) {}

  // `reason` gives a clause; it is called only if there will be a line.
  void add(const Caller& caller, const Action& action, const std::function<std::string()>& reason);

 private:
  LineLimit limit_;
};

}  // namespace moldau::security
