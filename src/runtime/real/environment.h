// The real Environment: one thread with an epoll loop per shard, a small pool of I/O threads, Linux files and TCP
// sockets.
//
// The program creates one RealEnvironment and passes the main task to run(). Creating the environment makes the process
// ignore SIGPIPE, because sendfile has no flag to suppress that signal.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "runtime/environment.h"

namespace moldau::runtime {

struct RealOptions {
  int shards = 1;
  bool shares_threads = false;  // whether lightly loaded shards share a thread (shard_threads.h)
  bool pin_threads = false;     // bind shard i to the i-th CPU available to this process
  int io_threads = 8;           // per disk: max threads for flushes, and as many for other I/O; started on demand
  size_t memory_limit_bytes = size_t{16} << 30;
  int64_t heap_trim_interval_ms = 0;  // how often free memory returns to the kernel; 0 for never
  // Called on shard 0 for each SIGTERM, SIGINT and SIGHUP. If empty, the signals keep their default effect.
  std::function<void(int signal)> on_signal;
  // Selects files that may contain secrets and must be readable only by their owner. Other files follow the umask.
  bool (*is_private)(std::string_view path) = [](std::string_view) { return false; };
};

class RealEnvironment : public Environment {
 public:
  // Turns the calling thread into shard 0 and runs the task returned by `main` there. When that task ends, stops all
  // shards and returns. Before ending, the task must shut down everything that it started: connections, listeners and
  // scopes. Call only once.
  virtual void run(std::move_only_function<task<void>()> main) = 0;
};

[[nodiscard]] std::unique_ptr<RealEnvironment> make_real_environment(RealOptions options);

}  // namespace moldau::runtime
