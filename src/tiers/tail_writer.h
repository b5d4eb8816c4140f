// TailWriter: keeps the tails of one partition up to date, for one epoch of its leader. See docs/internals/backup.md.
//
// Owned by Backup and used on shard 0, one round at a time. It remembers the partition's tails, so that a round
// usually takes one request, and holds at most two tails in memory.
#pragma once

#include "tiers/catalog/remote_log.h"
#include "tiers/catalog/tail_plan.h"
#include "tiers/ownership.h"

namespace moldau::tiers {

// What the tail writers of a node share.
struct BackupServices {
  Context& context;
  MetadataTopic& metadata;
  Ownership& ownership;
  Slots slots{4};

  // Like those of Ownership, which reports its own errors; these fail with interrupted_error().
  runtime::task<log_result<>> check_for_writing();
  runtime::task<log_result<>> check_for_deleting();
};

class TailWriter {
 public:
  TailWriter(BackupServices& services, PartitionId partition, LeaderEpoch leader_epoch)
      : services_(services), context_(services.context), partition_(partition), leader_epoch_(leader_epoch) {}

  // On success, the store holds the log up to `target`, which is at most the high watermark.
  [[nodiscard]] runtime::task<log_result<>> run_round(Offset target);
  // Whether a round should run even if the log has not changed, to notice objects that are missing or came late.
  [[nodiscard]] bool is_listing_due() const;

 private:
  struct Records {
    OffsetRange offsets;
    Bytes batches;
    bool has_gaps = false;
  };

  runtime::task<log_result<>> update(Offset target);
  runtime::task<log_result<>> refresh();
  runtime::task<log_result<>> list();
  runtime::task<log_result<>> catch_up(Offset target, bool has_slot);
  runtime::task<log_result<>> rewrite();
  runtime::task<log_result<>> remove_obsolete();
  runtime::task<log_result<Records>> read(OffsetRange offsets);
  static runtime::task<log_result<Records>> read_log(replicas::Partition& partition, LeaderEpoch epoch,
                                                     OffsetRange offsets, uint64_t max_bytes);
  runtime::task<log_result<>> put(Records records, bool follows_gap);
  [[nodiscard]] uint64_t max_tail_bytes() const { return 2 * uint64_t{context_.options.block_bytes}; }
  [[nodiscard]] TailPlan plan() const { return plan_tails(source_, tails_, max_tail_bytes()); }

  BackupServices& services_;
  Context& context_;
  PartitionId partition_;
  LeaderEpoch leader_epoch_;
  TailSource source_;
  Offset high_watermark_;
  bool is_copy_disabled_ = false;
  std::vector<Tail> tails_;
  std::optional<int64_t> listed_us_;  // null if `tails_` may be wrong
  int64_t next_sequence_ = 0;
};

}  // namespace moldau::tiers
