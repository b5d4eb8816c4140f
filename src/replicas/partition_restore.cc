// How a leader takes records from the store: after it has lost its own, and for `moldau restore --topic`.
#include "protocol/legacy_batch.h"
#include "protocol/transaction_marker.h"
#include "replicas/partition.h"
#include "replicas/remote_tier.h"
#include "storage/log/log_tiering.h"
#include "storage/log/restored_batches.h"

namespace moldau::replicas {

using runtime::task;
using storage::log_result;

static std::unexpected<storage::Error> restore_fenced_error() {
  return fail(storage::Error(protocol::ErrorCode::not_leader_or_follower, "the leader has changed"));
}

bool Partition::may_lack_remote_history(bool is_recovering) const {
  if (context_.remote_tier == nullptr) return false;
  const bool is_suspect = awaits_remote_history_ || is_recovering;
  if (is_backed_up_ && (is_suspect || log_end_offset() < expected_end_) && context_.remote_tier->has_backup())
    return true;
  return log_ && (is_suspect || !log_->corruption_reason().empty()) && log_->config().is_tiered &&
         context_.remote_tier->has_store() && log_->log_start_offset() == log_->log_end_offset();
}

void Partition::restart_epoch() {
  enter_epoch();
  leader_state_->restart_epoch_at(is_mirrored() ? log_end_offset() : log_->leader_epochs().latest()->start_offset);
  leader_state_->on_append(log_->log_end_offset(), runtime::Shard::current().now_ms());
  open_->completed_end_offset = log_->recovery_point();
  maybe_advance_high_watermark();
  fire_watches();
}

bool Partition::resume(LeaderEpoch epoch) {
  if (!is_leader_in(epoch) || !awaits_remote_history_) return false;
  awaits_remote_history_ = false;
  if (!is_withheld_) expected_end_ = Offset(0);  // otherwise the loss may be newer than the comparison
  if (log_)
    restart_epoch();
  else
    fire_watches();
  return true;
}

task<log_result<>> Partition::truncate_for_restore(Offset offset, LeaderEpoch epoch) {
  const runtime::Mutex::Guard append_lock = co_await lock_appends();
  const runtime::Mutex::Guard truncation_lock = co_await begin_truncation();
  if (!is_leader_in(epoch) || !awaits_remote_history_) co_return restore_fenced_error();
  MOLDAU_CO_CHECK(co_await shared_log()->truncate_to(offset, epoch));
  co_return log_result<>{};
}

task<log_result<>> Partition::restart_after(const storage::RemotePrefix& prefix, LeaderEpoch epoch) {
  const runtime::Mutex::Guard append_lock = co_await lock_appends();
  const runtime::Mutex::Guard truncation_lock = co_await begin_truncation();
  if (!is_leader_in(epoch) || !(awaits_remote_history_ || is_restoring_)) co_return restore_fenced_error();
  if (prefix.log_start < prefix.end)
    MOLDAU_CO_CHECK(co_await storage::LogTiering::start_after(*shared_log(), prefix, epoch));
  else
    MOLDAU_CO_CHECK(co_await shared_log()->truncate_fully_and_start_at(prefix.end, epoch));
  if (!is_leader_in(epoch)) co_return restore_fenced_error();
  if (!awaits_remote_history_) restart_epoch();
  co_return log_result<>{};
}

task<log_result<>> Partition::append_restored(MutableByteView batches, LeaderEpoch epoch) {
  const runtime::Mutex::Guard lock = co_await lock_appends();
  if (!is_leader_in(epoch) || !(awaits_remote_history_ || is_restoring_)) co_return restore_fenced_error();
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    const size_t size_bytes = (*batch)->bytes.size();
    const MutableByteView bytes = batches.subspan(cursor.position() - size_bytes, size_bytes);
    if ((*batch)->magic == 2 && (!awaits_remote_history_ || protocol::read_batch_header(bytes).leader_epoch > epoch))
      protocol::patch_leader_epoch(bytes, epoch);
  }
  const log_result<> appended = co_await storage::append_restored_batches(*shared_log(), batches, epoch);
  if (!is_leader_in(epoch)) co_return restore_fenced_error();
  if (!awaits_remote_history_)
    on_append({.first_offset = log_->log_end_offset(), .last_offset = log_->log_end_offset() - 1}, batches.size());
  co_return appended;
}

task<log_result<>> Partition::end_restored_transactions(std::vector<ProducerId> committing, LeaderEpoch epoch) {
  for (const storage::ActiveProducer& producer : log_->active_producers()) {
    if (producer.transaction_start_offset == no_offset) continue;
    Bytes marker = protocol::marker_batch({.producer_id = producer.producer_id,
                                           .producer_epoch = producer.epoch,
                                           .is_commit = std::ranges::count(committing, producer.producer_id) > 0,
                                           .coordinator_epoch = std::max(producer.coordinator_epoch, 0)},
                                          log_->environment().wall_clock_ms());
    protocol::patch_base_offset(marker, log_->log_end_offset());
    protocol::patch_leader_epoch(marker, epoch);
    MOLDAU_CO_CHECK(co_await append_restored(marker, epoch));
  }
  co_return log_result<>{};
}

}  // namespace moldau::replicas
