// RejectionLog counts and logs connections that are closed because of client input. Each kind of rejection or
// authentication failure is logged once per minute per client and listener; base/log_rate_limiter.h bounds the output.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/log_rate_limiter.h"
#include "base/metrics.h"

namespace moldau::broker {

enum class RejectionKind : uint8_t {
  frame_size,
  tls,
  http,
  header,
  unknown_api,
  unsupported_version,
  malformed_request,
  memory,
  slow,
  unanswered,
  authentication
};
inline constexpr size_t rejection_kind_count = 11;

struct Rejection {
  RejectionKind kind = RejectionKind::malformed_request;
  std::string detail;  // the log message
};

[[nodiscard]] std::string_view rejection_kind_name(RejectionKind kind);

// Tracks the rejections on one shard.
class RejectionLog {
 public:
  explicit RejectionLog(MetricRegistry& metrics);
  // Counts the rejection and logs it, subject to rate limiting. `peer` is the client's address.
  void record(const Rejection& rejection, std::string_view listener, std::string_view peer);
  // Counts an authentication failure in the metrics. To log the failure, also call record().
  void record_authentication_failure(const std::string& listener, const std::string& mechanism);

 private:
  MetricRegistry& metrics_;
  std::array<Counter*, rejection_kind_count> counters_{};
  LogRateLimiter rate_limiter_;
};

}  // namespace moldau::broker
