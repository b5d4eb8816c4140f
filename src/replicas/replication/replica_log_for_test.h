// Test support: an in-memory replica log that tracks which records survive a crash.
#pragma once

#include <vector>

#include "base/assert.h"
#include "replicas/replication/follower_replica.h"

namespace moldau::replication {

struct Record {
  int32_t value = 0;
  LeaderEpoch epoch;
  Offset batch_base_offset;  // base offset of its batch
  friend bool operator==(const Record&, const Record&) = default;
};

class ReplicaLog {
 public:
  [[nodiscard]] Offset start() const { return start_; }
  [[nodiscard]] Offset end() const { return first_offset_ + static_cast<int64_t>(records_.size()); }
  [[nodiscard]] Offset flushed_offset() const { return flushed_offset_; }
  [[nodiscard]] Offset high_watermark() const { return high_watermark_; }
  [[nodiscard]] const LeaderEpochs& epochs() const { return epochs_; }
  [[nodiscard]] LogView view() const { return {start_, end(), high_watermark_, epochs_}; }
  [[nodiscard]] const Record& at(Offset offset) const {
    MOLDAU_ASSERT(offset >= first_offset_ && offset < end());
    return records_[static_cast<size_t>(offset - first_offset_)];
  }
  // The first batch boundary at or after `offset`.
  [[nodiscard]] Offset next_batch_boundary(Offset offset) const {
    while (offset < end() && at(offset).batch_base_offset != offset) ++offset;
    return offset;
  }
  // Reads up to `count` batches, starting with the batch that contains `from`.
  [[nodiscard]] std::vector<Record> read(Offset from, int count) const {
    if (from == end()) return {};
    const Offset begin = at(from).batch_base_offset;
    Offset to = begin;
    while (count-- > 0 && to < end()) to = next_batch_boundary(to + 1);
    return {records_.begin() + (begin - first_offset_), records_.begin() + (to - first_offset_)};
  }

  void append(const Record& record) {
    MOLDAU_ASSERT(record.batch_base_offset <= end());
    epochs_.assign(record.epoch, record.batch_base_offset);
    records_.push_back(record);
  }
  void begin_epoch(LeaderEpoch epoch) { epochs_.assign(epoch, end()); }
  void flush() { flushed_offset_ = end(); }
  void set_high_watermark(Offset to) { high_watermark_ = to; }
  void delete_before(Offset start) {
    start_ = start;
    epochs_.truncate_from_start(start);
  }
  void truncate(Offset to) {
    if (to <= first_offset_) return truncate_fully(to);
    records_.resize(static_cast<size_t>(std::min(to, end()) - first_offset_));
    start_ = std::min(start_, end());
    flushed_offset_ = std::min(flushed_offset_, end());
    high_watermark_ = std::min(high_watermark_, end());
    epochs_.truncate_from_end(end());
  }
  void truncate_fully(Offset at) {
    records_.clear();
    epochs_.clear();
    first_offset_ = start_ = flushed_offset_ = high_watermark_ = at;
  }

 private:
  Offset first_offset_{0};  // offset of the first stored record; may be below the log start offset
  std::vector<Record> records_;
  LeaderEpochs epochs_;
  Offset start_{0};
  Offset flushed_offset_{0};  // records below this offset survive a crash
  Offset high_watermark_{0};
};

}  // namespace moldau::replication
