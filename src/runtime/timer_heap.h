// TimerHeap: the timers of one shard, ordered by deadline, then by creation.
//
// Owned by a Shard implementation; used only on that shard. Adding, firing and canceling a timer cost O(log n).
// Canceling removes the timer immediately, so request deadlines that never fire do not accumulate. The heap allocates
// memory only when it grows past its previous peak size. It neither runs jobs nor reads a clock.
#pragma once

#include <cstdint>
#include <vector>

#include "runtime/shard.h"

namespace moldau::runtime {

class TimerHeap {
 public:
  TimerId add(int64_t deadline_us, Job job);
  // Returns false if the timer has already fired or been canceled.
  bool cancel(TimerId timer);

  [[nodiscard]] size_t size() const { return heap_.size(); }
  // The earliest deadline, or INT64_MAX if there is no timer.
  [[nodiscard]] int64_t next_deadline_us() const { return heap_.empty() ? INT64_MAX : heap_.front().deadline_us; }

  // The sequence number of the next timer. Pass it to take_due() to skip timers created after this call.
  [[nodiscard]] uint64_t next_sequence() const { return next_sequence_; }
  // If the earliest timer is due at `now_us` and its sequence number is below `before_sequence`, removes that timer and
  // returns its job. Otherwise returns an empty job.
  [[nodiscard]] Job take_due(int64_t now_us, uint64_t before_sequence = UINT64_MAX);

 private:
  struct Entry {
    int64_t deadline_us;
    uint64_t sequence;
    uint32_t slot;
  };
  struct Slot {
    Job job;
    uint32_t generation = 1;
    uint32_t position = 0;  // index in heap_; for a free slot, the index of the next free slot
  };

  static bool fires_before(const Entry& a, const Entry& b) {
    return a.deadline_us != b.deadline_us ? a.deadline_us < b.deadline_us : a.sequence < b.sequence;
  }
  void set_entry(uint32_t position, const Entry& entry);
  void sift_up(uint32_t position, Entry entry);
  void sift_down(uint32_t position, Entry entry);
  Job remove(uint32_t slot);

  static constexpr uint32_t no_slot = UINT32_MAX;
  std::vector<Entry> heap_;
  std::vector<Slot> slots_;
  uint32_t free_slot_ = no_slot;
  uint64_t next_sequence_ = 0;
};

}  // namespace moldau::runtime
