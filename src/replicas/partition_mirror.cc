// A replica of a mirror topic (docs/internals/mirroring.md). Until the mirror stops, its leader writes nothing of its
// own, not even an empty leader epoch, so every replica is a prefix of the source's log.
#include "replicas/partition.h"
#include "storage/log/restored_batches.h"

namespace moldau::replicas {

using runtime::task;
using storage::log_result;

static std::unexpected<storage::Error> mirror_fenced_error() {
  return fail(storage::Error(protocol::ErrorCode::not_leader_or_follower, "the leader has changed"));
}

void Partition::set_mirror(const metadata::MirrorConfig& config) {
  if (config.state == metadata::MirrorState::none) return mirror_.reset();
  if (!mirror_) mirror_ = std::make_unique<Mirror>();
  mirror_->name = config.name;
  mirror_->state = config.state;
  mirror_->epoch = LeaderEpoch(config.epoch);
  mirror_->is_failover = config.is_failover;
  mirror_->since_ms = config.since_ms;
  // Writes begin with the leader epoch that comes with the stop.
  mirror_->is_read_only = config.is_read_only() || (mirror_->is_read_only && leader_epoch_ < config.epoch);
  const auto truncation = std::ranges::find(config.truncations, index(), &metadata::MirrorTruncation::partition);
  mirror_->truncation = truncation == config.truncations.end() ? std::nullopt : std::optional(*truncation);
}

void Partition::enter_epoch() {
  if (is_mirrored())
    log_->drop_empty_epoch_in_memory();
  else
    log_->assign_epoch_start_in_memory(LeaderEpoch(leader_epoch_));
}

LeaderEpoch Partition::last_record_epoch() const {
  if (is_asleep()) return summary().last_epoch.epoch;
  if (log_start_offset() == log_end_offset()) return no_leader_epoch;
  return log_->leader_epochs().epoch_of(log_end_offset() - 1).value_or(no_leader_epoch);
}

// Records in message format 0 or 1 have no epoch, so a follower that has only those names none. It has diverged if it
// has some where this log has records with an epoch.
std::optional<DivergingEpoch> Partition::divergence_without_epoch(Offset offset, Offset follower_start) const {
  const auto first = log_ ? log_->leader_epochs().earliest() : last_epochs().earliest();
  if (!first || offset <= std::max(first->start_offset, follower_start)) return std::nullopt;
  return DivergingEpoch{first->epoch.value(), first->start_offset.value()};
}

task<log_result<>> Partition::append_mirrored(ByteView batches, LeaderEpoch epoch) {
  if (!is_leader_in(epoch) || !is_mirrored() || serves_nobody()) co_return mirror_fenced_error();
  const std::shared_ptr<storage::Log> log = log_;
  if (log->health()->is_hung()) co_return fail(log->health()->hung_error());
  const Offset first = log->log_end_offset();
  log_result<> appended;
  if (log->health()->try_reserve_space(static_cast<int64_t>(batches.size())))
    appended = co_await storage::append_restored_batches(*log, batches, epoch);
  else
    appended = fail(log->health()->full_error());
  if (!appended) on_append_error(appended.error());
  if (is_leader_in(epoch) && log->log_end_offset() > first)
    on_append({.first_offset = first, .last_offset = log->log_end_offset() - 1}, batches.size());
  co_return appended;
}

task<log_result<>> Partition::restart_mirrored_at(Offset offset, LeaderEpoch epoch) {
  const runtime::Mutex::Guard truncation_lock = co_await begin_truncation();
  if (!is_leader_in(epoch) || !is_mirrored() || serves_nobody()) co_return mirror_fenced_error();
  MOLDAU_ASSERT_MSG(log_start_offset() == log_end_offset(), "a mirror discards no record by itself");
  MOLDAU_CO_CHECK(co_await shared_log()->truncate_fully_and_start_at(offset, epoch));
  if (!is_leader_in(epoch)) co_return mirror_fenced_error();
  restart_epoch();
  co_return log_result<>{};
}

std::optional<Offset> Partition::ordered_truncation(const metadata::Partition& registration) const {
  if (!is_mirrored() || !mirror_->truncation) return std::nullopt;
  const int32_t epoch = mirror_->truncation->leader_epoch;
  // A follower that restarts instead is truncated by its leader, which copies nothing until then.
  const bool is_due = leader_epoch_ >= 0 && leader_epoch_ < epoch && epoch <= registration.leader_epoch;
  return is_due ? std::optional(Offset(mirror_->truncation->offset)) : std::nullopt;
}

static task<log_result<>> discard_from(storage::Log& log, Offset offset, LeaderEpoch epoch) {
  if (offset <= log.log_start_offset()) co_return co_await log.truncate_fully_and_start_at(offset, epoch);
  MOLDAU_CO_CHECK(co_await log.truncate_to(offset, epoch));
  co_return log_result<>{};
}

task<log_result<>> Partition::truncate_mirrored(Offset offset, LeaderEpoch epoch, task<log_result<>> announce) {
  end_leadership();
  log_->begin_leader_epoch(epoch);
  const runtime::Mutex::Guard append_lock = co_await lock_appends();
  const runtime::Mutex::Guard truncation_lock = co_await begin_truncation();
  expected_end_ = Offset(0);  // the backup must not bring the records back
  const std::shared_ptr<storage::Log> log = log_;
  mirror_->discarding_from = offset;
  log_result<> outcome = co_await std::move(announce);
  if (outcome) outcome = co_await discard_from(*log, offset, epoch);
  mirror_->discarding_from = no_offset;
  co_return outcome;
}

}  // namespace moldau::replicas
