// DirectoryHealth: whether the disk of one entry of log.dirs has failed, hangs or is full.
//
// Shared by all logs in the directory, across shards. A full disk or file descriptor exhaustion fails only the affected
// call. Any other failed write or sync takes the directory offline until the next restart (KIP-112), because the
// contents of its files are then unknown.
//
// Some disk space is reserved, so that a node can still write group offsets, metadata and checkpoints, and can restart,
// after client records have filled the rest. The directory's owner measures the free space periodically; appends
// subtract from it between measurements.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "runtime/file.h"
#include "storage/error.h"

namespace moldau::storage {

class DirectoryHealth {
 public:
  explicit DirectoryHealth(std::string path) : path_(std::move(path)) {}

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] bool is_offline() const { return offline_.load(std::memory_order_acquire); }
  // Creates a separate instance for a log that is being deleted. Files may vanish while a task still uses that log, and
  // the resulting errors must not take the real log directory offline.
  [[nodiscard]] static std::shared_ptr<DirectoryHealth> for_deleted_log(const std::string& path) {
    auto health = std::make_shared<DirectoryHealth>(path);
    health->is_of_deleted_log_ = true;
    health->has_failed_flush_ = true;  // keeps errors out of the run file (run_file.h)
    return health;
  }
  [[nodiscard]] bool is_of_deleted_log() const { return is_of_deleted_log_; }

  // Takes the directory offline. The first call also records the failure in the run file (run_file.h), so that the next
  // startup rewrites unflushed data.
  void set_offline(const std::string& reason);
  // Takes the directory offline without touching its disk, on which nothing has failed.
  void give_up(const std::string& reason);
  [[nodiscard]] bool is_given_up() const { return is_given_up_; }
  // The callback runs once, on any shard, when the directory fails. Set it before sharing this object.
  void on_offline(std::function<void()> callback) { on_offline_ = std::move(callback); }
  // Takes the directory offline if the error indicates a disk failure.
  void handle_error(const Error& error) {
    if (error.io_error_number != 0 && !error.is_transient()) set_offline(error.message);
  }
  // Sets the bytes available for client records until the next measurement.
  void set_free_space(int64_t bytes) { free_bytes_.store(bytes, std::memory_order_relaxed); }
  [[nodiscard]] bool try_reserve_space(int64_t bytes) {
    if (free_bytes_.fetch_sub(bytes, std::memory_order_relaxed) >= bytes) return true;
    // Reject all further appends, so that a small batch cannot overtake a large batch from the same producer.
    free_bytes_.store(0, std::memory_order_relaxed);
    return false;
  }
  [[nodiscard]] bool has_free_space() const { return free_bytes_.load(std::memory_order_relaxed) > 0; }
  [[nodiscard]] Error full_error() const {
    Error error(protocol::ErrorCode::kafka_storage_error,
                "log directory " + path_ + " is full: the remaining disk space is reserved for internal use");
    error.io_error_number = ENOSPC;
    return error;
  }

  // A directory is hung while an operation has been waiting for its disk for too long. It recovers by itself.
  [[nodiscard]] bool is_hung() const { return is_hung_.load(std::memory_order_relaxed); }
  void set_hung(bool is_hung) { is_hung_.store(is_hung, std::memory_order_relaxed); }
  [[nodiscard]] Error hung_error() const {
    Error error(protocol::ErrorCode::kafka_storage_error, "the disk of log directory " + path_ + " is not responding");
    error.is_resource_exhausted = true;
    return error;
  }
  // Whether clients wait for flushes in this directory, so that a slow one counts as a hang.
  [[nodiscard]] bool has_awaited_flushes() const { return has_awaited_flushes_ || flush_waiters_ > 0; }
  void expect_awaited_flushes() { has_awaited_flushes_ = true; }
  // Has the same effect for as long as it exists. For work that the whole node waits for, and that flushes little.
  class FlushWaiter {
   public:
    explicit FlushWaiter(DirectoryHealth& health) : health_(health) { ++health_.flush_waiters_; }
    FlushWaiter(const FlushWaiter&) = delete;
    ~FlushWaiter() { --health_.flush_waiters_; }

   private:
    DirectoryHealth& health_;
  };

  // Charges `bytes` to the rate limit for reverifying the checksums of previously verified data: 4 MB per second, with
  // a burst of up to four seconds' worth. Returns false if the budget is exhausted. `now_ms` is wall-clock time.
  [[nodiscard]] bool try_spend_verification_budget(uint32_t bytes, int64_t now_ms);

  // Sets the file that records a failure for the next startup (run_file.h). Call before sharing this object with other
  // shards.
  void set_run_file(runtime::FilePtr file) { run_file_ = std::move(file); }
  // The run file, or null if the failure could not be recorded in it. Only valid when offline.
  [[nodiscard]] runtime::FilePtr failure_record_file() const {
    return is_failure_recorded_.load(std::memory_order_acquire) ? run_file_ : nullptr;
  }
  // Returns true only for the first failed flush. The caller that gets true must record the failure in the run file.
  [[nodiscard]] bool claim_failed_flush() { return !has_failed_flush_.exchange(true); }

  // Forces log recovery at the next startup. Used when a file that a clean shutdown must leave on disk could not be
  // written.
  void require_recovery() { needs_recovery_.store(true, std::memory_order_relaxed); }
  [[nodiscard]] bool needs_recovery() const { return needs_recovery_.load(std::memory_order_relaxed); }

  [[nodiscard]] Error offline_error() const {
    return Error(protocol::ErrorCode::kafka_storage_error, "log directory " + path_ + " is offline");
  }

 private:
  std::string path_;
  bool is_of_deleted_log_ = false;
  std::function<void()> on_offline_;
  runtime::FilePtr run_file_;
  std::atomic<bool> offline_ = false;
  std::atomic<bool> is_hung_ = false;
  std::atomic<bool> is_given_up_ = false;
  std::atomic<bool> has_awaited_flushes_ = false;
  std::atomic<int> flush_waiters_ = 0;
  std::atomic<bool> is_failure_recorded_ = false;
  std::atomic<bool> needs_recovery_ = false;
  std::atomic<bool> has_failed_flush_ = false;
  std::atomic<int64_t> free_bytes_ = INT64_MAX;
  std::atomic<int64_t> budget_spent_until_ms_ = 0;
};

using DirectoryHealthPtr = std::shared_ptr<DirectoryHealth>;

}  // namespace moldau::storage
