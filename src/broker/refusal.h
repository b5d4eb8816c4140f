// Refusals: counts and logs connections that are closed because of what the client has sent. Of each client and
// listener, the log shows each kind once a minute, and each kind of failed login; base/line_limit.h keeps it short.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/line_limit.h"
#include "base/metrics.h"

namespace moldau::broker {

enum class RefusalKind : uint8_t {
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
inline constexpr size_t refusal_kinds = 11;

struct Refusal {
  RefusalKind kind = RefusalKind::malformed_request;
  std::string detail;  // a sentence for the log
};

[[nodiscard]] std::string_view refusal_kind_name(RefusalKind kind);

// The refusals on one shard.
class Refusals {
 public:
  explicit Refusals(MetricRegistry& metrics);
  // `peer`: the client's address.
  void count(const Refusal& refusal, std::string_view listener, std::string_view peer);
  // A login that failed; count() logs it.
  void count_failed_login(const std::string& listener, const std::string& mechanism);

 private:
  MetricRegistry& metrics_;
  std::array<Counter*, refusal_kinds> counters_{};
  LineLimit limit_;
};

}  // namespace moldau::broker
