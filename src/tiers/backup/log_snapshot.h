// LogSnapshot: a leader's log as of the cut of a round. It holds the segments, so that neither compaction nor retention
// changes what it reads. Used and destroyed on the partition's shard.
#pragma once

#include "replicas/partition.h"
#include "tiers/points/copy_plan.h"

namespace moldau::tiers {

using storage::log_result;

class LogSnapshot {
 public:
  // Fixes the log start offset.
  explicit LogSnapshot(replicas::Partition& partition);

  // Whether the partition still has this log, in the same leader epoch and with the same history.
  [[nodiscard]] bool is_current() const;
  // Fixes the end offset and the segments. `committing` has the producers whose transactions are decided to commit.
  void cut(std::span<const int64_t> committing);
  // Waits until the records of the cut are committed. At the deadline, it lowers the cut to those that are.
  [[nodiscard]] runtime::task<void> wait_until_committed(int64_t deadline_us);
  // Null before cut().
  [[nodiscard]] const std::optional<PartitionCut>& description() const { return cut_; }
  [[nodiscard]] const storage::DirectoryHealthPtr& disk() const { return log_->health(); }

  struct Chunk {
    Offset to;
    Bytes batches;
    uint32_t crc32c = 0;
    bool has_gaps = false;
    int64_t previous_batch_crc = -1;  // of the batch that ends where the chunk begins; -1 if there is none
    int64_t last_batch_crc = -1;
  };
  // Reads and verifies the first batches of the range: at most `max_bytes`, but at least one batch.
  [[nodiscard]] runtime::task<log_result<Chunk>> read(OffsetRange offsets, uint32_t max_bytes);
  // The size of the batches in the range.
  [[nodiscard]] runtime::task<log_result<int64_t>> size_of(OffsetRange offsets);

 private:
  struct Place {
    size_t segment = 0;
    uint32_t position = 0;
  };
  // Of the first batch that ends after `offset`, or else the end of the last segment.
  runtime::task<log_result<Place>> find(Offset offset);
  // Returns whether the chunk is finished.
  runtime::task<log_result<bool>> read_segment(Place place, OffsetRange offsets, uint32_t max_bytes, Chunk& chunk);
  [[nodiscard]] log_result<> check_unchanged() const;

  std::shared_ptr<replicas::Partition> partition_;
  std::shared_ptr<storage::Log> log_;
  LeaderEpoch leader_epoch_;
  uint64_t truncation_count_;
  bool was_incomplete_;  // records of earlier leader epochs may have been appended since
  Offset log_start_;
  Offset local_start_;
  std::vector<storage::SegmentPtr> segments_;
  LeaderEpochs epochs_;
  std::optional<PartitionCut> cut_;
  std::pair<Offset, Place> last_batch_{no_offset, {}};  // the last offset and the place of the batch that was read last
};

}  // namespace moldau::tiers
