// The steps of moving a log to another log directory (the future replica of KIP-113): align the future log with the
// current log, which serves clients; copy the records; and promote the future log.
//
// These are free functions over two logs of the same partition and shard; the broker schedules and throttles them. Only
// promote_future affects the current log: writes are blocked while it copies the last bytes.
// docs/internals/directories.md describes the state after a crash at each step.
#pragma once

#include <functional>
#include <optional>

#include "storage/log/log.h"

namespace moldau::storage {

// Derives a future log's config from the current log's config by disabling retention and the flush policy.
[[nodiscard]] LogConfig future_log_config(LogConfig config);

// Truncates the future log to where it diverges from the current log, so that copying can continue from its end offset.
// Call when a move starts or resumes after a restart.
runtime::task<log_result<>> align_future(Log& current, Log& future);

// Copies batches verbatim, starting at the future log's end offset, and verifies their checksums. Copies up to
// `max_bytes`, but at least one batch. Returns the bytes copied, or 0 if the future log has caught up. `buffer` is
// reusable scratch space.
runtime::task<log_result<uint64_t>> copy_to_future(Log& current, Log& future, uint32_t max_bytes, Bytes& buffer);

// Replaces the current log with the future log: copies the remaining batches, flushes the future log, renames its
// directory to TOPIC-PARTITION, closes the current log for writes, and calls `swap`. The caller must rename the current
// log's directory. Returns false if the future log needs more copying first. On error, the current log is unchanged.
//
// `write_lock` is from current.block_writes(). The caller may release it at any time, which calls the promotion off.
runtime::task<log_result<bool>> promote_future(Log& current, Log& future,
                                               const std::optional<runtime::Mutex::Guard>& write_lock,
                                               const std::function<void()>& swap);

// Whether `log` contains all of `other`, judging by offsets and leader epochs (KIP-101). Ignores log start offsets.
[[nodiscard]] bool contains_all_of(const Log& log, const Log& other);

// Which log to keep when two log directories both hold the same partition, as after a crash while a future log was
// being promoted. Both logs contain all records acknowledged before the promotion. Only the log that was in use
// afterward may contain later records.
struct LogChoice {
  bool use_second = false;
  bool loses_records = false;  // the discarded log has records that the chosen log lacks; a crash cannot cause this
};
[[nodiscard]] LogChoice choose_log(const Log& first, const Log& second, bool prefer_second);

}  // namespace moldau::storage
