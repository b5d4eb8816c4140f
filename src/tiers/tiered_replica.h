// TieredReplica: the background work for one replica of a tiered partition. Kafka: the tasks of RemoteLogManager.
//
// In each round, a leader applies retention, deletes remote segments and uploads new ones. Every replica then deletes
// the local segments that remote storage holds. Owned by TieredStorage and used on shard 0, one round at a time. It
// holds no reference to the partition, and rechecks the replica's role before each step that depends on it.
#pragma once

#include "tiers/catalog/plans.h"
#include "tiers/ownership.h"

namespace moldau::tiers {

// What all replicas of a node share.
struct TieringServices {
  Context& context;
  MetadataTopic& metadata;
  Ownership& ownership;
  runtime::Semaphore upload_slots{8};
  runtime::Semaphore request_slots{16};  // for rounds of small requests
  runtime::Semaphore verification_slots{4};
};

// The complete segments in the store that end after `from` and are not recorded as copied, by base offset.
runtime::task<log_result<std::vector<RemoteSegment>>> find_unrecorded_segments(TieringServices& services,
                                                                               std::string topic, PartitionId partition,
                                                                               Offset from);
// Writes the records that put such segments of one partition into `state`.
runtime::task<log_result<>> record_segments(MetadataTopic& metadata, std::vector<RemoteSegment> segments,
                                            SegmentState state);

// The state of a partition that this broker leads, as of the last round.
struct TieringStatus {
  std::string topic;
  int32_t partition = 0;
  uint64_t remote_bytes = 0;
  uint64_t remote_segments = 0;
  uint64_t upload_lag_bytes = 0;               // in segments that are due for an upload
  std::optional<int64_t> upload_due_since_us;  // of the oldest of them
};

class TieredReplica {
 public:
  TieredReplica(TieringServices& services, PartitionId partition)
      : services_(services), context_(services.context), partition_(partition) {}
  TieredReplica(const TieredReplica&) = delete;
  ~TieredReplica();

  enum class Outcome : uint8_t { done, has_more_work, failed };
  [[nodiscard]] runtime::task<Outcome> run_round();
  // Null for a follower.
  [[nodiscard]] const std::optional<TieringStatus>& status() const { return status_; }

 private:
  using Step = runtime::task<log_result<>> (TieredReplica::*)();
  struct Upload;

  runtime::task<log_result<>> refresh();
  runtime::task<bool> run_step(std::string_view action, Step step);
  [[nodiscard]] log_result<const RemoteLog*> remote() const { return services_.metadata.log_of(partition_); }
  [[nodiscard]] std::string subject(std::string_view action) const;
  // Fails unless this broker is still the leader in the epoch of `view_`, according to current metadata.
  runtime::task<log_result<>> confirm_leadership() const;
  void update_status();

  // tiered_replica_uploads.cc
  runtime::task<log_result<>> upload_segments();
  runtime::task<void> run_upload(Upload& upload);
  runtime::task<log_result<>> copy_segment(Upload& upload);

  // tiered_replica_deletions.cc
  runtime::task<log_result<>> apply_retention();
  runtime::task<log_result<>> delete_remote_segments();
  runtime::task<log_result<>> mark_deleted(std::vector<RemoteSegmentPtr> segments);
  runtime::task<log_result<>> delete_abandoned_uploads(std::vector<RemoteSegmentPtr> segments);
  runtime::task<log_result<>> delete_local_segments();
  runtime::task<log_result<>> sweep_orphans();

  // tiered_replica_repair.cc
  runtime::task<log_result<>> repair_gaps();
  runtime::task<log_result<>> infer_lost_epochs();
  runtime::task<log_result<>> check_for_gaps();

  TieringServices& services_;
  Context& context_;
  PartitionId partition_;
  ReplicaView view_;
  Offset local_retention_start_;
  bool has_more_work_ = false;
  LeaderEpoch caught_up_epoch_ = no_leader_epoch;  // the metadata has everything that earlier leaders wrote
  std::vector<OffsetRange> searched_gaps_;         // the store has no manifests for these
  int64_t next_search_us_ = 0;
  std::optional<int64_t> next_sweep_us_;
  Offset oldest_due_offset_ = no_offset;
  std::optional<TieringStatus> status_;
  std::set<std::string> subjects_;  // of reported problems
};

}  // namespace moldau::tiers
