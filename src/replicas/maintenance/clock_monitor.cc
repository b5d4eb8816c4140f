#include "replicas/maintenance/clock_monitor.h"

#include <algorithm>
#include <optional>

#include "base/log.h"
#include "base/text.h"
#include "storage/state_file.h"

namespace moldau::replicas {

using runtime::task;

namespace {

constexpr StateKey clock_key{"clock", ".moldau_clock"};
constexpr int64_t write_interval_ms = 3'600'000;
constexpr int max_backward_jump_checks = 24;  // a clock that was set back is accepted after this many hourly checks
constexpr int64_t max_trusted_downtime_ms = 86'400'000;  // longest downtime accepted across a reboot

std::string_view value_of(std::string_view text, std::string_view key) {
  const size_t at = text.find(key);
  if (at == std::string_view::npos) return {};
  text.remove_prefix(at + key.size());
  return text.substr(0, text.find(' '));
}

}  // namespace

ClockMonitor::ClockMonitor(runtime::Environment& environment, runtime::TrustedClock& clock, std::string directory)
    : environment_(environment), clock_(clock), directory_(std::move(directory)) {}

task<void> ClockMonitor::start() {
  const auto text = co_await storage::read_state(environment_.files(), directory_, clock_key);
  // The wall clock may have changed while the file was being read, so start from a fresh reading.
  clock_.trust(environment_.wall_clock_ms(), environment_.uptime_ms());
  if (!text)
    log_warning("{}", text.error().message());
  else if (*text)
    restore(**text);
  written_at_ms_ = environment_.uptime_ms() - write_interval_ms;  // so that the first check writes the file
  // Save a missing time now, or the next process would trust a clock that jumped before the first check.
  const bool accepted = accept_if_synchronized();
  if (accepted || (text && !*text)) co_await persist();
  log_state_change();
}

void ClockMonitor::restore(std::string_view contents) {
  const auto wall_ms = parse_number(value_of(contents, "wall.ms="));
  const auto uptime_ms = parse_number(value_of(contents, "uptime.ms="));
  if (!wall_ms || !uptime_ms)
    return log_warning("the time saved in {} cannot be read; trusting the current wall clock", directory_);
  const std::string_view boot_id = value_of(contents, "boot.id=");
  if (!boot_id.empty() && boot_id == environment_.boot_id()) return clock_.trust(*wall_ms, *uptime_ms);
  // The machine has rebooted, so at least its current uptime has elapsed since the file was written.
  const int64_t downtime_ms = clock_.steady_ms() - (*wall_ms + environment_.uptime_ms());
  if (downtime_ms < 0 || downtime_ms > max_trusted_downtime_ms) clock_.trust(*wall_ms, 0);
}

// Uptime excludes the time during which the machine was off or a VM's host was suspended, so that time looks like a
// jump.
bool ClockMonitor::accept_if_synchronized() {
  const int64_t ahead_ms = clock_.ahead_ms();
  if (ahead_ms == 0 || !environment_.is_clock_synchronized()) return false;
  clock_.trust(environment_.wall_clock_ms(), environment_.uptime_ms());
  log_info("the clock moved {} s ahead and the system reports it as synchronized, so retention counts that time",
           ahead_ms / 1000);
  return true;
}

void ClockMonitor::log_state_change() {
  const int64_t ahead_ms = clock_.ahead_ms();
  if ((ahead_ms > 0) == is_clock_ahead_) return;
  is_clock_ahead_ = ahead_ms > 0;
  if (!is_clock_ahead_) return log_info("clock accepted; time-based retention resumes");
  log_warning(
      "the clock is {} s ahead of the measured elapsed time. Time-based retention ignores this jump until the system "
      "reports the clock as synchronized. If the clock is wrong, correct it; if it is right, confirm it: moldau "
      "cluster config --set moldau.retention.clock.jump.max.ms={}",
      ahead_ms / 1000, ahead_ms + max_trusted_downtime_ms);
}

task<void> ClockMonitor::check() {
  const bool was_ahead = is_clock_ahead_;
  const bool accepted = accept_if_synchronized();
  log_state_change();
  if (!accepted && was_ahead == is_clock_ahead_ && environment_.uptime_ms() - written_at_ms_ < write_interval_ms)
    co_return;
  // Wait before accepting a clock that was set back, because it may jump forward again, e.g. on a machine that syncs
  // with NTP only some time after boot.
  const bool is_behind = clock_.steady_ms() - environment_.wall_clock_ms() > std::max<int64_t>(clock_.max_jump_ms(), 0);
  backward_jump_checks_ = is_behind ? backward_jump_checks_ + 1 : 0;
  if (!is_behind || backward_jump_checks_ >= max_backward_jump_checks) clock_.resync();
  co_await persist();
}

task<void> ClockMonitor::persist() {
  written_at_ms_ = environment_.uptime_ms();
  const auto written = co_await storage::write_state(
      environment_.files(), directory_, clock_key,
      fmt::format("wall.ms={} uptime.ms={} boot.id={}", clock_.steady_ms(), written_at_ms_, environment_.boot_id()));
  if (!written) log_warning("{}", written.error().message());
}

}  // namespace moldau::replicas
