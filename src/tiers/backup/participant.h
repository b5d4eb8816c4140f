// Participant: a broker's part in the rounds of the backup. It cuts the partitions that the broker leads, and copies
// their records as the coordinator orders. Owned by TieredStorage and used on shard 0. See docs/internals/backup.md.
#pragma once

#include "coordinators/transaction_coordinators.h"
#include "tiers/backup/copier.h"
#include "tiers/ownership.h"

namespace moldau::tiers {

// A step begins on any broker only after the previous one has ended on all of them.
enum class RoundStep : int8_t {
  begin,          // fix the log start offsets
  hold,           // TransactionCoordinators::hold_commits()
  cut_positions,  // fix the end offsets of the topics that say how far groups and schedules have got
  cut_records,    // and of all other topics
  release,        // release the commits, and describe the cuts once their records are committed
  copy,           // start the Copier, and wait a little for it
  poll,           // wait a little more
  end,
  compare,  // between release and copy, any number of times: compare logs without a cut with the previous point
};

class Participant {
 public:
  Participant(Context& context, MetadataTopic& metadata, Ownership& ownership,
              coordinators::TransactionCoordinators& transactions);

  [[nodiscard]] runtime::task<protocol::BackupRoundResponse> serve(protocol::BackupRoundRequest request);
  // Ends a round whose coordinator has gone silent, or any round if the node is stopping. Call periodically.
  [[nodiscard]] runtime::task<void> end_abandoned_round();

  [[nodiscard]] ShardRound& round_on(const runtime::Shard& shard) { return rounds_.of(shard); }  // call on that shard

  // The time of the newest complete point, as the last coordinator has stated it; -1 if there is none.
  int64_t complete_point_ms = -1;
  uint64_t comparison_count = 0;  // shows that a round makes progress before its uploads begin

 private:
  using Response = protocol::BackupRoundResponse;

  runtime::task<log_result<Response>> run_step(protocol::BackupRoundRequest request);
  runtime::task<Response> hold(int64_t duration_ms);
  runtime::task<log_result<Response>> release();
  runtime::task<Response> compare(std::span<const ExpectedLog> logs);
  runtime::task<void> run_copier();
  runtime::task<log_result<Response>> poll();
  runtime::task<void> end_round();

  Context& context_;
  MetadataTopic& metadata_;
  Ownership& ownership_;
  coordinators::TransactionCoordinators& transactions_;
  runtime::PerShard<ShardRound> rounds_;
  runtime::Mutex mutex_;  // held for a step
  std::optional<int64_t> round_id_;
  RoundStep last_step_ = RoundStep::end;
  int64_t last_step_us_ = 0;
  std::unique_ptr<Copier> copier_;
  std::optional<log_result<Response>> copied_;
  runtime::Signal copy_ended_;
  runtime::Scope copying_;
};

}  // namespace moldau::tiers
