// SourcePartition: a Schedule's read access to its schedule partition during one leader epoch. Used on the partition's
// owning shard.
#pragma once

#include <map>
#include <memory>

#include "replicas/partition.h"
#include "runtime/stop_token.h"
#include "schedules/context.h"
#include "schedules/delivery/due_records.h"
#include "schedules/delivery/schedule_producer.h"

namespace moldau::schedules {

class SourcePartition {
 public:
  explicit SourcePartition(std::shared_ptr<replicas::Partition> partition)
      : partition_(std::move(partition)),
        leader_epoch_(partition_->leader_epoch()),
        epoch_start_(partition_->leader_state()->epoch_start().value()) {}

  // Returns once the log's files are no longer in use. Later reads fail.
  [[nodiscard]] runtime::task<void> stop();
  [[nodiscard]] const runtime::StopToken& stop_token() const { return stop_; }
  [[nodiscard]] bool is_stopped() const { return stop_.is_stopping(); }
  [[nodiscard]] bool may_serve_as_leader() const {
    return !stop_.is_stopping() && partition_->is_leader_in(LeaderEpoch(leader_epoch_)) &&
           partition_->may_serve_as_leader();
  }

  [[nodiscard]] replicas::Partition& partition() const { return *partition_; }
  [[nodiscard]] storage::Log& log() const { return partition_->log(); }
  [[nodiscard]] const Uuid& topic_id() const { return partition_->topic_id(); }
  [[nodiscard]] int32_t index() const { return partition_->index(); }
  [[nodiscard]] std::string name() const;
  [[nodiscard]] int32_t leader_epoch() const { return leader_epoch_; }
  [[nodiscard]] delivery::ScheduleProducer producer() const { return {topic_id(), index()}; }
  // The wall clock, because due times derive from append times (docs/internals/clocks.md).
  [[nodiscard]] int64_t now_ms() const { return log().environment().wall_clock_ms(); }

  [[nodiscard]] int64_t epoch_start() const { return epoch_start_; }
  // Records the start offset that a previous leader's epoch had in that leader's log.
  void record_previous_epoch(int32_t leader_epoch, int64_t start) { previous_epoch_starts_[leader_epoch] = start; }
  // Returns the subset of `offsets` at which this log still has the same records that the leader of `leader_epoch` had
  // (KIP-101). Offsets past the divergence point were truncated and may now hold different records, which must not be
  // treated as delivered.
  [[nodiscard]] delivery::OffsetSet untruncated_offsets(const delivery::OffsetSet& offsets, int32_t leader_epoch) const;
  // Returns the first offset of this producer's earliest transaction whose marker is not yet committed, or INT64_MAX if
  // there is none.
  [[nodiscard]] int64_t first_unstable_offset(ProducerId producer) const;

  // Each offset that was read falls into exactly one of these categories.
  struct Chunk {
    Bytes bytes;
    std::vector<delivery::BatchSlice> slices;  // views into `bytes`
    bool is_expensive = false;                 // needs decompression
    delivery::OffsetSet skipped;               // deleted, aborted, or transaction markers
    delivery::OffsetRange corrupt;             // corrupt offsets that cannot be repaired
    std::vector<std::pair<ProducerId, delivery::OffsetRange>> in_open_transaction;
  };
  // Reads the next chunk of offsets from `cursor` and advances the cursor past them. The offsets must be below the high
  // watermark.
  [[nodiscard]] AsyncResult<Chunk> read(delivery::OffsetSet::Cursor& cursor);

 private:
  [[nodiscard]] AsyncResult<> slice(Chunk& chunk, delivery::OffsetSet::Cursor& cursor);
  [[nodiscard]] AsyncResult<> filter_committed(Chunk& chunk) const;
  [[nodiscard]] ScheduleError read_error(int64_t offset, protocol::ErrorCode code) const;

  const std::shared_ptr<replicas::Partition> partition_;
  const int32_t leader_epoch_;
  const int64_t epoch_start_;
  std::map<int32_t, int64_t> previous_epoch_starts_;
  delivery::OffsetRange last_read_;
  uint64_t readahead_bytes_ = 0;
  runtime::StopToken stop_;
  runtime::Mutex mutex_;
};

}  // namespace moldau::schedules
