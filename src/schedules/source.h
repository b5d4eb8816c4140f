// Source: a schedule partition, as its Schedule reads it during one leader epoch. On the partition's home shard.
#pragma once

#include <map>
#include <memory>

#include "delivery/due_records.h"
#include "delivery/schedule_producer.h"
#include "replicas/partition.h"
#include "schedules/context.h"

namespace moldau::schedules {

class Source {
 public:
  explicit Source(std::shared_ptr<replicas::Partition> partition)
      : partition_(std::move(partition)),
        leader_epoch_(partition_->leader_epoch()),
        epoch_start_(partition_->leading()->epoch_start().value()) {}

  // Returns once the log's files are no longer in use. Later reads fail.
  [[nodiscard]] runtime::task<void> stop();
  [[nodiscard]] const bool& is_stopped() const { return is_stopped_; }
  [[nodiscard]] bool may_lead() const {
    return !is_stopped_ && partition_->leads(LeaderEpoch(leader_epoch_)) && partition_->may_serve_as_leader();
  }

  [[nodiscard]] replicas::Partition& partition() const { return *partition_; }
  [[nodiscard]] storage::Log& log() const { return partition_->log(); }
  [[nodiscard]] const Uuid& topic_id() const { return partition_->topic_id(); }
  [[nodiscard]] int32_t index() const { return partition_->index(); }
  [[nodiscard]] std::string name() const;
  [[nodiscard]] int32_t leader_epoch() const { return leader_epoch_; }
  [[nodiscard]] delivery::ScheduleProducer producer() const { return {topic_id(), index()}; }
  [[nodiscard]] int64_t now_ms() const { return log().expiry_now_ms(); }

  [[nodiscard]] int64_t epoch_start() const { return epoch_start_; }
  // Where the epoch of a former leader began in that leader's log.
  void note_former_epoch(int32_t leader_epoch, int64_t start) { former_epoch_starts_[leader_epoch] = start; }
  // Those offsets that still have the records which the leader of this epoch saw there (KIP-101).
  [[nodiscard]] delivery::OffsetSet surviving(const delivery::OffsetSet& offsets, int32_t leader_epoch) const;
  // Where the first transaction of this producer begins whose outcome is not committed yet; INT64_MAX if none does.
  [[nodiscard]] int64_t undecided_from(ProducerId producer) const;

  // Each offset that was read is in one of these.
  struct Chunk {
    Bytes bytes;
    std::vector<delivery::BatchSlice> slices;  // into `bytes`
    bool takes_long = false;                   // to decompress
    delivery::OffsetSet skipped;               // deleted, aborted, or markers
    delivery::OffsetRange damaged;             // beyond repair
    std::vector<std::pair<ProducerId, delivery::OffsetRange>> undecided;
  };
  // Reads some of the next offsets of `wanted`, which are below the high watermark, and moves it past them.
  [[nodiscard]] Attempt<Chunk> read(delivery::OffsetSet::Cursor& wanted);

 private:
  [[nodiscard]] Attempt<> slice(Chunk& chunk, delivery::OffsetSet::Cursor& wanted);
  [[nodiscard]] Attempt<> keep_committed(Chunk& chunk) const;
  [[nodiscard]] Failure unreadable(int64_t offset, protocol::ErrorCode code) const;

  const std::shared_ptr<replicas::Partition> partition_;
  const int32_t leader_epoch_;
  const int64_t epoch_start_;
  std::map<int32_t, int64_t> former_epoch_starts_;
  delivery::OffsetRange last_read_;
  uint64_t read_bytes_ = 0;
  bool is_stopped_ = false;
  runtime::Mutex in_use_;
};

}  // namespace moldau::schedules
