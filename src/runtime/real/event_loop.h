// EventLoop: runs one shard on a thread, and any number of others as its guests.
//
// Each turn runs due timers, then rounds in which every shard runs what is ready or was posted. Between turns the
// thread waits in the epoll set of its own shard, which contains those of the guests. So an idle loop uses no CPU, a
// message between its shards costs no system call, and a guest moves without touching its connections.
//
// Used on one thread, except busy_us().
#pragma once

#include <atomic>
#include <list>
#include <vector>

#include "runtime/real/event_shard.h"

namespace moldau::runtime::real {

class EventLoop {
 public:
  explicit EventLoop(EventShard& home) : home_(home), shards_{&home} {}

  // No other loop may run the guest. False: the kernel has refused.
  [[nodiscard]] bool add_guest(EventShard& guest);
  void remove_guest(EventShard& guest);

  // Waits until there is work, but not beyond `deadline_us`, and runs a turn.
  void run_turn(int64_t deadline_us = INT64_MAX);
  // Whether its own shard was stopped and has no work left.
  [[nodiscard]] bool is_stopped() const;
  // When the last turn ended.
  [[nodiscard]] int64_t now_us() const { return now_us_; }
  // The duration of all turns so far, with the one in progress. From any thread.
  [[nodiscard]] int64_t busy_us(int64_t now_us) const;

 private:
  struct Guest final : Pollable {
    explicit Guest(EventShard& of) : shard(of) {}
    void on_events(uint32_t events) override;
    EventShard& shard;
  };

  void wait(int64_t deadline_us);
  [[nodiscard]] bool run_round();
  void report_long_turn(int64_t took_us);

  EventShard& home_;
  std::vector<EventShard*> shards_;  // `home_` and the guests
  std::list<Guest> guests_;
  int64_t now_us_ = monotonic_us();
  // Between turns, their total duration. During a turn, that minus the time of its start, which is negative.
  std::atomic<int64_t> busy_us_{0};
  int64_t next_complaint_us_ = 0;
  uint64_t long_turns_ = 0;
};

}  // namespace moldau::runtime::real
