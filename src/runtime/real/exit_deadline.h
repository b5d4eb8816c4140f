// ExitDeadline: ends the process if it is still running some time after its work is done. A thread that is blocked on a
// hung network mount can be neither interrupted nor joined.
#pragma once

#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "base/log.h"

namespace moldau::runtime {

class ExitDeadline {
 public:
  // Destroying this object cancels the deadline.
  void start(std::chrono::seconds delay, int exit_code) {
    thread_ = std::jthread([delay, exit_code](const std::stop_token& canceled) {
      std::mutex mutex;
      std::unique_lock lock(mutex);
      std::condition_variable_any().wait_for(lock, canceled, delay, [] { return false; });
      if (canceled.stop_requested()) return;
      log_warning("exiting although a file operation has not returned; check for a hung mount");
      _exit(exit_code);
    });
  }

 private:
  std::jthread thread_;
};

}  // namespace moldau::runtime
