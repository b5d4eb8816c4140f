// LogSleep: closes an idle log so that a few numbers can stand in for it. See docs/internals/sleep.md.
//
// Call on the log's shard, and keep the log alive.
#pragma once

#include "storage/log/log.h"

namespace moldau::storage {

class LogSleep {
 public:
  // Whether the log has nothing to finish, decide or repair.
  [[nodiscard]] static bool is_settled(const Log& log);

  // Describes a settled log. `cleaner_offset` is where compaction would resume. The result is void if the log changes
  // meanwhile.
  static runtime::task<log_result<LogSummary>> summarize(Log& log, Offset cleaner_offset);

  // Like Log::close(), and makes what that writes durable. The log can then be opened as after a clean shutdown.
  static runtime::task<log_result<>> close(Log& log);
};

// When retention or compaction has work in a log that sleeps, on the Log::expiry_now_ms() clock. INT64_MAX means never.
[[nodiscard]] int64_t next_work_ms(const LogSummary& log, const LogConfig& config);

}  // namespace moldau::storage
