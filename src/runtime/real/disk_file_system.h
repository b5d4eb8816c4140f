// The Linux FileSystem implementation. Opening an existing file, listing and stat run on the shard's thread
// (call_disk), since that metadata is usually cached. File creation, removal, renames and directory syncs may block on
// the file system journal, so they run on I/O threads. Usable from any shard.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <map>
#include <memory>
#include <mutex>

#include "runtime/file.h"
#include "runtime/real/disk_file.h"

namespace moldau::runtime::real {

// The flags of open(2) for `mode`.
[[nodiscard]] int open_flags(OpenMode mode);

class DiskFileSystem final : public FileSystem {
 public:
  DiskFileSystem(DiskThreads& threads, bool (*is_private)(std::string_view path), int threads_per_disk = 8)
      : threads_(threads), is_private_(is_private), threads_per_disk_(threads_per_disk) {}

  task<io_result<FilePtr>> open(std::string path, OpenMode mode) override;
  task<io_result<>> rename(std::string from, std::string to) override;
  task<io_result<>> remove(std::string path) override;
  task<io_result<>> create_directory(std::string path) override;
  task<io_result<>> sync_directory(std::string path) override;
  task<io_result<std::vector<DirectoryEntry>>> list(std::string path) override;
  task<io_result<FileStatus>> status(std::string path) override;
  task<io_result<>> set_modified_ms(std::string path, int64_t modified_ms) override;
  task<io_result<std::unique_ptr<FileLock>>> lock(std::string path) override;
  task<io_result<DiskSpace>> space(std::string path) override;
  task<io_result<std::string>> identity(std::string path) override;
  task<io_result<Bytes>> read_external(std::string path, uint64_t limit_bytes) override;
  void isolate(const std::string& directory) override;
  [[nodiscard]] DiskStall stall(const std::string& directory) override;
  // Completes the work of the isolated directories, and joins their threads.
  void stop_isolated_threads();

 private:
  // Converts the result of open(2): a descriptor, or a negative value and its errno.
  io_result<FilePtr> finish_open(int descriptor, int error, std::string path);
  DiskThreads& threads_for(std::string_view path);
  MountTraits& mount_of(int descriptor, dev_t device);
  int sync_directory_blocking(const std::string& path, const char*& operation);
  // Returns whether `error` is EMFILE or ENFILE. Logs advice for the operator on the first such error.
  bool check_too_many_open_files(int error);

  DiskThreads& threads_;
  bool (*is_private_)(std::string_view path);
  const int threads_per_disk_;
  std::atomic<bool> logged_too_many_open_files_{false};
  std::mutex mounts_mutex_;
  std::map<dev_t, std::unique_ptr<MountTraits>> mounts_;         // guarded by mounts_mutex_; entries are never removed
  std::map<std::string, DiskThreads, std::greater<>> isolated_;  // likewise; a directory comes before its parent
};

// The current RLIMIT_NOFILE soft limit.
[[nodiscard]] size_t open_file_limit();

// Acquires a POSIX record lock on the entire file, like Java's FileChannel.tryLock, so that Moldau and Apache Kafka
// exclude each other. Fails with EWOULDBLOCK if the lock is already held, even by this process.
[[nodiscard]] io_result<std::unique_ptr<FileLock>> lock_file(const std::string& path, DiskThreads& threads);

}  // namespace moldau::runtime::real
