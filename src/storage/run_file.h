// The `.moldau_run` file in a log directory lets the next startup determine what kind of unclean shutdown occurred.
//
// The file is written once all logs in the directory are open, and removed before the clean shutdown marker is written.
// It records the boot id (Environment::boot_id) and the broker epoch of this run. If the machine has not rebooted, the
// page cache still holds all writes. If the cluster metadata still has this broker epoch, no other broker has used the
// directory: Apache Kafka ignores this file, but would have registered with a new epoch. A copied or restored file is
// detected by its ctime, which copying tools cannot preserve.
//
// The first bytes record whether a flush has failed. They are preallocated and the file is kept open, so that neither a
// crash nor a full disk can prevent recording a failure. See docs/internals/recovery.md.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/environment.h"
#include "storage/directory_health.h"

namespace moldau::storage {

inline constexpr std::string_view run_file = ".moldau_run";
inline constexpr size_t flush_line_bytes = 256;  // the first line, which precedes the envelope (base/sidecar.h)

struct LastRun {
  bool is_same_boot = false;  // the run file was written in this directory since the last reboot
  int64_t broker_epoch = -1;
  bool had_failed_flush = false;  // a flush failed, and the machine has not rebooted since
  bool is_different_boot = false;
};

// Returns the defaults if the file does not exist.
[[nodiscard]] runtime::task<runtime::io_result<LastRun>> read_run_file(runtime::Environment& environment,
                                                                       std::string log_dir);

// Writes and flushes the file. Does nothing if no boot id is available.
[[nodiscard]] runtime::task<runtime::io_result<>> write_run_file(runtime::Environment& environment, std::string log_dir,
                                                                 int64_t broker_epoch);
[[nodiscard]] runtime::task<runtime::io_result<>> remove_run_file(runtime::FileSystem& files, std::string log_dir);

// Opens or creates the run file, so that a flush failure can be recorded in the same event loop iteration that detects
// the failure. Call before sharing `health` with other shards.
[[nodiscard]] runtime::task<runtime::io_result<>> keep_run_file_open(runtime::FileSystem& files,
                                                                     DirectoryHealthPtr health);

// Both functions record a flush failure in the run file. The first writes to the already open file without suspending.
runtime::io_result<> write_flush_failure_marker(runtime::File& file, const std::string& reason);
[[nodiscard]] runtime::task<runtime::io_result<>> write_failed_flush(runtime::FileSystem& files, std::string log_dir,
                                                                     std::string reason);
// Takes the log directory offline, then records the flush failure. Only the first caller writes. Callable on any shard.
[[nodiscard]] runtime::task<void> record_failed_flush(runtime::FileSystem& files, DirectoryHealthPtr health,
                                                      std::string reason);

}  // namespace moldau::storage
