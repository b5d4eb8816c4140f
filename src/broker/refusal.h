// RejectionLog counts and logs connections that are closed because of client input. Each kind of rejection or
// authentication failure is logged once per minute per client and listener; base/line_limit.h bounds the output.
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
  std::string detail;  // the log message
};

[[nodiscard]] std::string_view refusal_kind_name(RefusalKind kind);

// Tracks the rejections on one shard.
class Refusals {
 public:
  explicit Refusals(MetricRegistry& metrics);
  // `peer`: the client's address.
  void count(const Refusal& refusal, std::string_view listener, std::string_view peer);
  // Counts an authentication failure; count() logs it.
  void count_failed_login(const std::string& listener, const std::string& mechanism);

 private:
  MetricRegistry& metrics_;
  std::array<Counter*, refusal_kinds> counters_{};
  LineLimit limit_;
};

}  // namespace moldau::broker
