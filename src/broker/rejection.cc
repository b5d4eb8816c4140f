#include "broker/rejection.h"

#include "base/log.h"
#include "runtime/shard.h"

namespace moldau::broker {

std::string_view rejection_kind_name(RejectionKind kind) {
  switch (kind) {
    case RejectionKind::frame_size:
      return "frame_size";
    case RejectionKind::tls:
      return "tls";
    case RejectionKind::http:
      return "http";
    case RejectionKind::header:
      return "header";
    case RejectionKind::unknown_api:
      return "unknown_api";
    case RejectionKind::unsupported_version:
      return "unsupported_version";
    case RejectionKind::malformed_request:
      return "malformed_request";
    case RejectionKind::memory:
      return "memory";
    case RejectionKind::slow:
      return "slow";
    case RejectionKind::unanswered:
      return "unanswered";
    case RejectionKind::authentication:
      return "authentication";
  }
  return "other";
}

RejectionLog::RejectionLog(MetricRegistry& metrics)
    : metrics_(metrics), rate_limiter_([] { return runtime::Shard::current().now_us() / 1000; }) {
  for (size_t i = 0; i < rejection_kind_count; ++i)
    counters_[i] = &metrics.counter("moldau_refused_total", "Connections closed because client input was rejected.",
                                    {{"reason", std::string(rejection_kind_name(static_cast<RejectionKind>(i)))}});
}

static void log_suppressed(const LogRateLimiter::Suppressed& suppressed) {
  if (!suppressed.line.empty())
    log_warning("closed {} more connections from {}: {}", suppressed.count, suppressed.source, suppressed.line);
  else if (!suppressed.source.empty())
    log_warning("closed {} other connections from {}", suppressed.count, suppressed.source);
  else
    log_warning("closed {} connections from other addresses", suppressed.count);
}

void RejectionLog::record(const Rejection& rejection, std::string_view listener, std::string_view peer) {
  counters_[static_cast<size_t>(rejection.kind)]->add();
  for (const LogRateLimiter::Suppressed& suppressed : rate_limiter_.take_suppressed()) log_suppressed(suppressed);
  const std::string source = fmt::format("{} on listener {}", peer, listener);
  // Rate-limit authentication failures per message, which includes the user name, and all other rejections per kind.
  const bool is_authentication = rejection.kind == RejectionKind::authentication;
  const std::string line = is_authentication ? rejection.detail : std::string(rejection_kind_name(rejection.kind));
  if (rate_limiter_.should_log(source, line)) log_warning("closed a connection from {}: {}", source, rejection.detail);
}

void RejectionLog::record_authentication_failure(const std::string& listener, const std::string& mechanism) {
  metrics_
      .counter("moldau_failed_logins_total", "Failed authentication attempts.",
               {{"listener", listener}, {"mechanism", mechanism}})
      .add();
}

}  // namespace moldau::broker
