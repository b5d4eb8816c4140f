// ExitDeadline: ends the process if it is still running some time after its work is done. A thread that is blocked on a
// hung network mount can be neither interrupted nor joined.
#pragma once

#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <thread>

#include "base/log.h"

namespace moldau::runtime {

// Ends the process although some threads are blocked. Its descriptors stay open until those return, so this first shuts
// down its sockets: peers must not wait for it, and the next process needs its ports.
[[noreturn]] inline void exit_with_blocked_threads(int exit_code) {
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc/self/fd", error), end; !error && it != end; it.increment(error))
    if (const long descriptor = std::strtol(it->path().filename().c_str(), nullptr, 10); descriptor > STDERR_FILENO)
      shutdown(static_cast<int>(descriptor), SHUT_RDWR);
  flush_log();
  _exit(exit_code);
}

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
      exit_with_blocked_threads(exit_code);
    });
  }

 private:
  std::jthread thread_;
};

}  // namespace moldau::runtime
