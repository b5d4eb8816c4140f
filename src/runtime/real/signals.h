// Delivers shutdown signals (SIGTERM, SIGINT, SIGHUP) to a shard through a signalfd. Signals that were ignored at
// startup, such as SIGHUP under nohup, stay ignored.
#pragma once

#include <functional>

#include "runtime/real/descriptor.h"
#include "runtime/real/event_shard.h"

namespace moldau::runtime::real {

// Blocks the shutdown signals in the calling thread and in all threads that it starts later.
void block_shutdown_signals();

class SignalWatch final : private Pollable {
 public:
  // From now on, calls `on_signal` on `shard`. All threads must block the signals (block_shutdown_signals).
  SignalWatch(EventShard& shard, std::function<void(int signal)> on_signal);

 private:
  void on_events(uint32_t events) override;

  EventShard& shard_;
  std::function<void(int)> on_signal_;
  Descriptor descriptor_;
};

}  // namespace moldau::runtime::real
