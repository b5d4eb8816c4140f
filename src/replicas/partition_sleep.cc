// What a partition knows while it sleeps, and how it gives up its log and takes it back.
#include "replicas/partition.h"
#include "storage/log/log_integrity.h"

namespace moldau::replicas {

const storage::LogSummary& Partition::summary() const {
  static constexpr storage::LogSummary never_written;
  MOLDAU_ASSERT(is_asleep());
  return sleeping_.summary ? *sleeping_.summary : never_written;
}

LeaderEpochs Partition::last_epochs() const {
  LeaderEpochs epochs;
  if (const EpochEntry last = summary().last_epoch; last.epoch != no_leader_epoch)
    (void)epochs.assign(last.epoch, last.start_offset);
  if (leader_state_ && !is_mirrored()) (void)epochs.assign(leader_state_->leader_epoch(), summary().end);
  return epochs;
}

std::optional<EpochEnd> Partition::end_offset_for_epoch(LeaderEpoch epoch) const {
  MOLDAU_ASSERT(knows_epoch(epoch));
  const auto end = log_ ? log_->end_offset_for_epoch(epoch) : last_epochs().end_offset_for(epoch, summary().end);
  if (end || !leader_state_ || !is_mirrored() || epoch == no_leader_epoch) return end;
  // The leader of a mirror partition has no epoch of its own, which would end all earlier ones.
  return EpochEnd{last_record_epoch() == no_leader_epoch ? epoch : last_record_epoch(), log_end_offset()};
}

bool Partition::knows_epoch(LeaderEpoch epoch) const {
  return log_ || !has_files() || epoch == no_leader_epoch || epoch >= summary().last_epoch.epoch;
}

// A tiered log never sleeps, so nothing has been uploaded.
bool Partition::knows_offset_for(int64_t timestamp_ms) const {
  const bool needs_records = timestamp_ms >= 0 || timestamp_ms == storage::max_timestamp;
  return log_ || !needs_records || summary().start == summary().end;
}

bool Partition::knows_read(Offset offset, int32_t last_fetched_epoch, bool may_return_records) const {
  if (log_ || !has_files()) return true;
  if (last_fetched_epoch >= 0 && !knows_epoch(LeaderEpoch(last_fetched_epoch))) return false;
  return offset == summary().end || (!may_return_records && offset >= summary().start && offset < summary().end);
}

void Partition::fall_asleep(storage::LogSummaryPtr summary) {
  if (may_serve_as_leader()) storage::LogIntegrity::mark_caught_up(*log_);
  log_->set_observer(nullptr);
  sleeping_ = {log_->health(), std::move(summary)};
  log_ = nullptr;
  open_ = nullptr;
  if (!leader_state_) follower_watches_.fire();  // an epoch without records no longer counts in the fetch position
  update_unsettled();
}

void Partition::on_woken(std::shared_ptr<storage::Log> log) {
  const Offset expected_start = summary().start;
  const Offset expected_end = summary().end;
  log_ = std::move(log);
  open_ = std::make_unique<Open>();
  sleeping_ = {};
  wake_failure_ = WakeFailure::none;
  if (log_->log_end_offset() < expected_end && !log_->corruption().needs_repair())
    log_->record_corruption({.is_incomplete = true},
                            fmt::format("the log is missing; it ended at offset {}", expected_end));
  if (log_->log_end_offset() < expected_end) expect_records_below(expected_end);
  is_withheld_ = log_->corruption().needs_repair();
  log_->begin_leader_epoch(LeaderEpoch(leader_epoch_));
  storage::LogIntegrity::set_persist_end_offset(*log_, persists_end_offset_);
  opened_end_offset_ = log_->log_end_offset();
  open_->completed_end_offset = log_->recovery_point();
  if (leader_state_) enter_epoch();
  open_->published = {expected_start, expected_end, expected_end, expected_end};
  observe_log();
  if (leader_state_ && log_->log_end_offset() != expected_end) restart_epoch();
  update_unsettled();
  if (!leader_state_) follower_watches_.fire();
}

void Partition::on_wake_failed(const storage::Error& error) {
  on_append_error(error);
  wake_failure_ = error.is_transient() || health()->is_hung() ? WakeFailure::transient : WakeFailure::lasting;
  update_unsettled();
  if (!leader_state_) follower_watches_.fire();
}

bool Partition::stop_withholding() {
  if (!std::exchange(is_withheld_, false)) return false;
  const bool begins_to_wait = leader_state_ && !awaits_remote_history_ && may_lack_remote_history(false);
  if (begins_to_wait) awaits_remote_history_ = true;
  maybe_advance_high_watermark();
  fire_watches();
  return begins_to_wait;
}

void Partition::record_use(int64_t sleep_ms) {
  constexpr uint8_t max_patience = 5;
  const int64_t now_ms = runtime::Shard::current().now_ms();
  if (is_asleep() && !is_changing_sleep()) {
    const bool is_soon = (now_ms - last_used_ms_) >> (patience_ + 2) < sleep_ms;
    patience_ = is_soon ? std::min<uint8_t>(patience_ + 1, max_patience) : 0;
  }
  last_used_ms_ = now_ms;
}

bool Partition::is_idle_for(int64_t sleep_ms) const {
  return (runtime::Shard::current().now_ms() - last_used_ms_) >> patience_ >= sleep_ms && !is_withheld_ &&
         !awaits_remote_history_;
}

void Partition::update_unsettled() {
  const bool is_unsettled =
      is_asleep() && !is_retired_ &&
      (leader_id_ == metadata::no_leader || !has_directory_ || wake_failure_ != WakeFailure::none ||
       (leader_state_ && !leader_state_->is_isr_at_log_end()));
  if (is_unsettled == is_linked()) return;
  if (is_unsettled)
    context_.unsettled->push_back(*this);
  else
    unlink();
}

}  // namespace moldau::replicas
