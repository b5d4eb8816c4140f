#include "mirrors/sync.h"

#include <algorithm>

#include "base/log.h"

namespace moldau::mirrors {

using runtime::Shard;

static constexpr size_t max_notes = 100;
static constexpr int64_t min_sync_pause_ms = 100;

void Sync::set_mirror(MirrorPtr mirror) {
  if (std::exchange(mirror_, std::move(mirror)) != mirror_) repeat();
}

void Sync::repeat() {
  rounds_until_thorough_ = 0;
  rounds_.request();
}

task<bool> Sync::run_now(int64_t deadline_us) {
  rounds_until_thorough_ = 0;
  is_requested_ = true;
  return rounds_.request_and_wait(deadline_us);
}

task<void> Sync::stop() {
  rounds_.stop();
  source_.cancel();
  cancel();
  return background_.stop();
}

task<void> Sync::run() {
  for (int64_t deadline_us = 0; co_await rounds_.begin(deadline_us);) {
    const MirrorPtr mirror = mirror_;
    const bool is_active = mirror != nullptr && mirror->settings.state == metadata::MirrorState::mirroring;
    if (const bool is_requested = std::exchange(is_requested_, false);
        mirror != nullptr && has_work(mirror->settings, is_requested)) {
      const bool is_thorough = rounds_until_thorough_ == 0 || !status_.error.empty() || !is_active;
      rounds_until_thorough_ = is_thorough ? 5 : rounds_until_thorough_ - 1;
      const std::vector<std::string> earlier_notes = status_.notes;
      client_result<> outcome = co_await source_.use(mirror);
      if (outcome) outcome = co_await round(mirror->settings, is_thorough);
      // The source of a mirror that does not copy may well be gone.
      if (!is_active && !outcome) {
        status_ = {};
        outcome = {};
      }
      if (!background_.is_stopping()) record(mirror->settings.name, outcome, earlier_notes);
    } else {
      status_ = {};
      rounds_until_thorough_ = 0;
      co_await source_.close();
      co_await close();
    }
    rounds_.end();
    const int64_t interval_ms = is_active ? mirror->settings.sync_interval_ms : idle_interval_ms;
    deadline_us = mirror != nullptr ? Shard::current().now_us() + interval_ms * 1000 : INT64_MAX;
    (void)co_await background_.sleep_ms(min_sync_pause_ms);
  }
  co_await source_.close();
  co_await close();
}

void Sync::record(const std::string& mirror, const client_result<>& outcome,
                  const std::vector<std::string>& earlier_notes) {
  if (const size_t count = status_.notes.size(); count > max_notes + 1) {
    status_.notes.resize(max_notes);
    status_.notes.push_back(fmt::format("and {} more", count - max_notes));
  }
  for (const std::string& note : status_.notes)
    if (std::ranges::count(earlier_notes, note) == 0) log_warning("mirror {} leaves out {}", mirror, note);
  const std::string error = outcome ? "" : fmt::format("cannot sync {}: {}", subject_, reason_of(outcome.error()));
  if (status_.error.empty()) status_.error_since_ms = Shard::current().now_ms();
  if (std::exchange(status_.error, error) != error && !error.empty()) log_warning("mirror {} {}", mirror, error);
}

}  // namespace moldau::mirrors
