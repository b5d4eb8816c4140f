#include "tiers/tiered_replica.h"

#include "storage/log/log_tiering.h"
#include "tiers/replica_view.h"

namespace moldau::tiers {

using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;

TieredReplica::~TieredReplica() {
  for (const std::string& reported : subjects_) context_.problems.clear(reported);
}

std::string TieredReplica::subject(std::string_view action) const {
  return fmt::format("{} {}-{}", action, view_.topic, partition_.index);
}

task<log_result<>> TieredReplica::refresh() {
  if (context_.stop.is_stopping()) co_return fail(interrupted_error());
  MOLDAU_CO_TRY(view_, co_await view_replica(context_, partition_));
  if (!view_.is_leader || caught_up_epoch_ == view_.leader_epoch) co_return log_result<>{};
  MOLDAU_CO_CHECK(co_await services_.metadata.catch_up(partition_));
  caught_up_epoch_ = view_.leader_epoch;
  co_return co_await refresh();
}

static task<log_result<>> confirm_leader_epoch(Partition& partition, LeaderEpoch epoch) {
  const bool is_confirmed = co_await partition.confirm_leadership();
  if (!partition.is_leader_in(epoch)) co_return fail(interrupted_error());
  if (!is_confirmed)
    co_return fail(storage::Error(protocol::ErrorCode::request_timed_out,
                                  "no active controller has confirmed that this broker is still the leader"));
  co_return log_result<>{};
}

task<log_result<>> TieredReplica::confirm_leadership() const {
  return context_.on_partition(partition_, [epoch = view_.leader_epoch](ReplicaShard&, Partition& partition) {
    return confirm_leader_epoch(partition, epoch);
  });
}

task<bool> TieredReplica::run_step(std::string_view action, Step step) {
  const log_result<> outcome = co_await (this->*step)();
  if (context_.stop.is_stopping()) co_return false;
  if (!outcome) subjects_.insert(subject(action));
  if (!outcome || subjects_.erase(subject(action)) > 0) context_.problems.update(subject(action), outcome);
  co_return outcome.has_value();
}

task<TieredReplica::Outcome> TieredReplica::run_round() {
  has_more_work_ = false;
  const log_result<Offset> retention_start =
      co_await context_.on_partition(partition_, [](ReplicaShard&, Partition& partition) {
        return storage::LogTiering::find_local_retention_start(partition.log());
      });
  local_retention_start_ = retention_start.value_or(Offset(0));
  if (!co_await run_step("loading the remote segments of", &TieredReplica::refresh)) co_return Outcome::failed;
  update_status();
  // Retention must not mistake a gap that can be repaired for deleted records.
  bool has_succeeded = co_await run_step("repairing the remote segments of", &TieredReplica::repair_gaps);
  if (has_succeeded) has_succeeded = co_await run_step("applying retention to", &TieredReplica::apply_retention);
  // Deletions come first, because the store may be full.
  const std::initializer_list<std::pair<std::string_view, Step>> steps{
      {"checking the remote segments of", &TieredReplica::check_for_gaps},
      {"deleting remote segments of", &TieredReplica::delete_remote_segments},
      {"uploading", &TieredReplica::upload_segments},
      {"deleting local segments of", &TieredReplica::delete_local_segments},
      {"deleting orphaned objects of", &TieredReplica::sweep_orphans}};
  for (const auto& [action, step] : steps) {
    if (context_.stop.is_stopping()) co_return Outcome::failed;
    if (!co_await run_step(action, step)) has_succeeded = false;
  }
  update_status();
  co_return has_more_work_ ? Outcome::has_more_work : has_succeeded ? Outcome::done : Outcome::failed;
}

void TieredReplica::update_status() {
  const auto log = remote();
  if (!view_.is_leader || !log) return status_.reset();
  TieringStatus status{.topic = view_.topic,
                       .partition = partition_.index,
                       .remote_bytes = (*log)->copied_bytes(),
                       .remote_segments = (*log)->copied_count()};
  const std::vector<LocalSegment> due = plan_uploads(view_, **log);
  for (const LocalSegment& segment : due) status.upload_lag_bytes += segment.size_bytes;
  const Offset oldest = due.empty() ? no_offset : due.front().offsets.from;
  const bool is_same_segment = std::exchange(oldest_due_offset_, oldest) == oldest && status_;
  if (!due.empty()) status.upload_due_since_us = is_same_segment ? status_->upload_due_since_us : context_.now_us();
  status_ = std::move(status);
}

}  // namespace moldau::tiers
