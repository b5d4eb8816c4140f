// DirectoryHealth: whether one entry of log.dirs can be trusted with data.
//
// Shared by all logs of a directory, on whatever shard. A call that fails because the disk is full or because the
// process has no descriptors left fails alone. Any other failed write or sync takes the directory offline until the
// next start: what its files hold is unknown.
//
// The last part of a disk is reserved, so that a node can still write what it must when clients' records have filled
// the rest: offsets of groups, metadata, checkpoints, the next start. The directory's owner measures the free room now
// and then; appends subtract from it in between.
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
  // For a log that is being deleted: files that go missing under a task that still uses it say nothing about the disk.
  [[nodiscard]] static std::shared_ptr<DirectoryHealth> of_deleted_log(const std::string& path) {
    auto health = std::make_shared<DirectoryHealth>(path);
    health->is_silent_ = true;
    health->has_failed_flush_ = true;  // nor is a failure noted for the next start
    return health;
  }

  // The first call also notes the failure for the next start, which then rewrites what was not flushed (run_file.h).
  void set_offline(const std::string& why);
  // Called once, on whatever shard, when the directory fails. To be set before the health is shared.
  void on_offline(std::function<void()> tell) { on_offline_ = std::move(tell); }
  // Takes the directory offline if the error says that the disk failed.
  void note(const Error& error) {
    if (error.io_error_number != 0 && !error.may_pass()) set_offline(error.message);
  }
  // Bytes that clients' records may still take, until the next measurement.
  void set_room(int64_t bytes) { room_bytes_.store(bytes, std::memory_order_relaxed); }
  [[nodiscard]] bool take_room(int64_t bytes) {
    if (room_bytes_.fetch_sub(bytes, std::memory_order_relaxed) >= bytes) return true;
    // Refuses everybody from now on, so that a small batch does not overtake a large one of the same producer.
    room_bytes_.store(0, std::memory_order_relaxed);
    return false;
  }
  [[nodiscard]] bool has_room() const { return room_bytes_.load(std::memory_order_relaxed) > 0; }
  [[nodiscard]] Error full_error() const {
    return Error(protocol::ErrorCode::kafka_storage_error,
                 "log directory " + path_ + " is full: the rest is reserved for the node itself");
  }

  // The budget for verifying bytes again that are trusted already: 4 MB per second, of which four seconds can be saved
  // up. False: it is used up. `now_ms` is the wall clock.
  [[nodiscard]] bool take_verification_budget(uint32_t bytes, int64_t now_ms);

  // The file in which a failure is noted for the next start (run_file.h). To be set before other shards have the
  // health.
  void keep_run_file(runtime::FilePtr file) { run_file_ = std::move(file); }
  // Null if the note could not be written there; only valid when offline.
  [[nodiscard]] runtime::FilePtr noted_in() const {
    return is_noted_.load(std::memory_order_acquire) ? run_file_ : nullptr;
  }
  // True for the first flush that failed, whose task has to write the note.
  [[nodiscard]] bool claim_failed_flush() { return !has_failed_flush_.exchange(true); }

  // Something that a clean stop promises could not be written, so the next start has to recover.
  void need_recovery() { needs_recovery_.store(true, std::memory_order_relaxed); }
  [[nodiscard]] bool needs_recovery() const { return needs_recovery_.load(std::memory_order_relaxed); }

  [[nodiscard]] Error offline_error() const {
    return Error(protocol::ErrorCode::kafka_storage_error, "log directory " + path_ + " is offline");
  }

 private:
  std::string path_;
  bool is_silent_ = false;
  std::function<void()> on_offline_;
  runtime::FilePtr run_file_;
  std::atomic<bool> offline_ = false;
  std::atomic<bool> is_noted_ = false;
  std::atomic<bool> needs_recovery_ = false;
  std::atomic<bool> has_failed_flush_ = false;
  std::atomic<int64_t> room_bytes_ = INT64_MAX;
  std::atomic<int64_t> budget_spent_until_ms_ = 0;
};

using DirectoryHealthPtr = std::shared_ptr<DirectoryHealth>;

}  // namespace moldau::storage
