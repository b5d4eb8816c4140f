// DenialLog: logs each authorization denial with its principal, action, host and reason, like Kafka's
// kafka.authorizer.logger. Clients retry and attackers probe, so duplicates are suppressed for a minute.
//
// Each shard has its own instance, which is not thread-safe.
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
  explicit DenialLog(std::function<int64_t()> now_ms) : rate_limiter_(std::move(now_ms)) {}

  // `reason` returns the explanation to append to the log line, and is not called if the line is suppressed.
  void add(const Caller& caller, const Action& action, const std::function<std::string()>& reason);

 private:
  LogRateLimiter rate_limiter_;
};

}  // namespace moldau::security
