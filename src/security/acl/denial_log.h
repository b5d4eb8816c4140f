// DenialLog: logs each authorization denial with its principal, action, host and reason, like Kafka's
// kafka.authorizer.logger. Clients retry and attackers probe, so duplicates are suppressed for a minute.
//
// One per shard, used only there.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/log_rate_limiter.h"
#include "security/authorizer.h"

namespace moldau::security {

class DenialLog {
 public:
  // `now_ms` is monotonic.
  explicit DenialLog(std::function<int64_t()> now_ms) : limit_(std::move(now_ms)) {}

  // `reason` returns a clause for the message. It is called only if the line is logged.
  void add(const Caller& caller, const Action& action, const std::function<std::string()>& reason);

 private:
  LogRateLimiter limit_;
};

}  // namespace moldau::security
