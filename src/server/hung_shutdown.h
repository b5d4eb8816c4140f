// HungShutdown: ends the shutdown of a node whose disk does not respond.
//
// A file operation cannot be canceled, so the components that wait for one never stop. The node then hands over its
// leaderships, flushes its other disks, and exits as if it had crashed, which loses nothing.
//
// Owned by the node; runs on shard 0.
#pragma once

#include <functional>
#include <string>

#include "replicas/replicas.h"

namespace moldau::server {

class HungShutdown {
 public:
  explicit HungShutdown(replicas::Replicas& replicas) : replicas_(replicas) {}

  struct Steps {
    std::function<runtime::task<void>()> hand_over;       // may run concurrently with the orderly shutdown
    std::function<void(const std::string& reason)> exit;  // if null, the node waits for its disk
  };
  // Call when a shutdown is requested. Idempotent.
  void start(Steps steps);
  // Call when the orderly shutdown has ended.
  [[nodiscard]] runtime::task<void> stop();

 private:
  runtime::task<void> run(Steps steps);
  runtime::task<void> wait_until(std::function<bool()> is_done, int64_t timeout_ms);

  replicas::Replicas& replicas_;
  bool is_started_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::server
