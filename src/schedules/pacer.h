// Pacer: flow control for a schedule partition. It limits how far delivery may run ahead of the committed offset of the
// group that consumes the target topic (moldau.schedule.group).
//
// Only records delivered by this schedule count toward the limit, so other producers to the target cannot block
// delivery. Owned by a Schedule.
#pragma once

#include "schedules/delivery/offset_set.h"
#include "schedules/schedule_client.h"

namespace moldau::schedules {

class Pacer {
 public:
  // `delivered_end_offset` is the end offset of the last delivered batch in the target. The records before that offset
  // are assumed to have been delivered by this schedule too.
  Pacer(ScheduleContext& context, const metadata::ScheduleConfig& config, int32_t partition,
        int64_t delivered_end_offset);

  // Records a delivery. `offsets` are offsets in the target partition.
  void add_delivered(delivery::OffsetRange offsets) { uncommitted_.add(offsets); }
  // Returns how many more records may be delivered. If the limit has been reached, fetches the group's offset from its
  // coordinator, but not before next_poll_us().
  [[nodiscard]] AsyncResult<int64_t> capacity(const ScheduleClient& target);
  [[nodiscard]] bool is_full() const { return cached_capacity() == 0; }
  [[nodiscard]] int64_t next_poll_us() const { return next_poll_us_; }

 private:
  [[nodiscard]] int64_t cached_capacity() const;
  [[nodiscard]] AsyncResult<int64_t> committed_offset(Uuid topic_id) const;
  [[nodiscard]] ScheduleError offset_fetch_error(std::string_view reason) const;

  ScheduleContext& context_;
  const metadata::ScheduleConfig config_;
  const int32_t partition_;
  delivery::OffsetSet uncommitted_;
  int64_t acknowledged_ = 0;  // records that a share group has acknowledged past its start offset
  int64_t poll_interval_ms_ = 0;
  int64_t next_poll_us_ = 0;
};

}  // namespace moldau::schedules
