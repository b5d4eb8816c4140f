#include "broker/refusal.h"

#include "base/log.h"
#include "runtime/shard.h"

namespace moldau::broker {

std::string_view refusal_kind_name(RefusalKind kind) {
  switch (kind) {
    case RefusalKind::frame_size:
      return "frame_size";
    case RefusalKind::tls:
      return "tls";
    case RefusalKind::http:
      return "http";
    case RefusalKind::header:
      return "header";
    case RefusalKind::unknown_api:
      return "unknown_api";
    case RefusalKind::unsupported_version:
      return "unsupported_version";
    case RefusalKind::malformed_request:
      return "malformed_request";
    case RefusalKind::memory:
      return "memory";
    case RefusalKind::slow:
      return "slow";
    case RefusalKind::unanswered:
      return "unanswered";
    case RefusalKind::authentication:
      return "authentication";
  }
  return "other";
}

Refusals::Refusals(MetricRegistry& metrics)
    : metrics_(metrics), limit_([] { return runtime::Shard::current().now_us() / 1000; }) {
  for (size_t i = 0; i < refusal_kinds; ++i)
    counters_[i] = &metrics.counter("moldau_refused_total", "Connections closed because client input was rejected.",
                                    {{"reason", std::string(refusal_kind_name(static_cast<RefusalKind>(i)))}});
}

static void log_closed_before(const LineLimit::HeldBack& held) {
  if (!held.line.empty())
    log_warning("closed {} more connections from {}: {}", held.times, held.source, held.line);
  else if (!held.source.empty())
    log_warning("closed {} other connections from {}", held.times, held.source);
  else
    log_warning("closed {} connections from other addresses", held.times);
}

void Refusals::count(const Refusal& refusal, std::string_view listener, std::string_view peer) {
  counters_[static_cast<size_t>(refusal.kind)]->add();
  for (const LineLimit::HeldBack& held : limit_.take_held_back()) log_closed_before(held);
  const std::string source = fmt::format("{} on listener {}", peer, listener);
  // Only authentication failures are distinguished by their message, which includes the user name.
  const bool is_login = refusal.kind == RefusalKind::authentication;
  const std::string line = is_login ? refusal.detail : std::string(refusal_kind_name(refusal.kind));
  if (limit_.admits(source, line)) log_warning("closed a connection from {}: {}", source, refusal.detail);
}

void Refusals::count_failed_login(const std::string& listener, const std::string& mechanism) {
  metrics_
      .counter("moldau_failed_logins_total", "Failed authentication attempts.",
               {{"listener", listener}, {"mechanism", mechanism}})
      .add();
}

}  // namespace moldau::broker
