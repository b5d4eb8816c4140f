// LogMove: the steps that rename a Log's directory, or replace the log with its copy in another one (future_log.h).
//
// Call on the log's shard.
#pragma once

#include "storage/log/log.h"

namespace moldau::storage {

class LogMove {
 public:
  // Blocks mutations until the returned guard is destroyed.
  [[nodiscard]] static runtime::task<runtime::Mutex::Guard> block_writes(Log& log) { return log.mutex_.lock(); }
  // Fails pending and future writes, because another log has replaced this log. Reads continue to work.
  static void close_for_writes(Log& log) { log.is_closed_ = true; }
  // Advances the log end offset to `offset`. A future log needs this if the log that it replaces ends with an offset
  // gap.
  static runtime::task<log_result<>> advance_end_offset(Log& log, Offset offset);
  // Copies the producer state of a log with the same end offset, including producers whose records have been deleted.
  static runtime::task<log_result<>> copy_producer_state(Log& log, const Log& current);
  // Call when this log replaces `current`, so that the transaction verification guards issued by `current` stay valid.
  static void adopt_verifications(Log& log, const Log& current) {
    log.state_.producers.adopt_verifications(current.producers());
  }
  // Renames the partition directory to `name` within its parent. For deletion, see LogDirectory.
  static runtime::task<log_result<>> rename_directory(Log& log, std::string name);
  // Syncs the parent directory so that a rename survives a power loss.
  static runtime::task<log_result<>> sync_parent_directory(Log& log);
};

}  // namespace moldau::storage
