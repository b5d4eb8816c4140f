// File and file system interfaces: positional reads and writes, awaitable operations, and no shared file position.
//
// Page cache hits complete inline. Cache misses, flushes, and creating, renaming or removing a file run on an I/O
// thread and suspend only the caller. A File has no mutable state and may be read from several shards; callers must
// serialize writes. Paths are absolute or relative to the working directory.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "runtime/io_error.h"
#include "runtime/task.h"

namespace moldau::runtime {

struct FileStamp {
  uint64_t size_bytes = 0;
  int64_t modified_ms = 0;  // wall clock
};

class File {
 public:
  virtual ~File() = default;

  [[nodiscard]] virtual const std::string& path() const = 0;

  // Reads until `buffer` is full or EOF is reached; returns the number of bytes read.
  virtual task<io_result<size_t>> read_at(uint64_t position, MutableByteView buffer) = 0;

  // Like read_at, but blocks the calling thread. Only for work that runs off the shard.
  virtual io_result<size_t> read_blocking(uint64_t position, MutableByteView buffer) = 0;

  // Like read_at, for large one-time scans: where possible, uncached data is not left in the page cache.
  virtual task<io_result<size_t>> read_once_at(uint64_t position, MutableByteView buffer) {
    return read_at(position, buffer);
  }

  // Writes all parts consecutively, starting at `position`. After an error, the contents from `position` onward are
  // undefined. The parts must stay valid until the task completes.
  virtual task<io_result<>> write_at(uint64_t position, std::span<const ByteView> parts) = 0;

  // Like write_at, but blocks the calling thread. Only for work that runs off the shard, and for a few bytes of state
  // that must be recorded before any other task runs.
  virtual io_result<> write_blocking(uint64_t position, ByteView bytes) = 0;

  // Like write_at followed by sync, but where possible in one system call, without the page cache, and without queuing
  // behind other flushes. The position and the size must be multiples of 4096, and this File must be used for nothing
  // else.
  virtual task<io_result<>> write_through_at(uint64_t position, ByteView bytes);

  // Flushes written data to stable storage (fdatasync). Never retry after an error: the kernel may have dropped the
  // dirty pages, so the file's contents are unknown even if a retry succeeds.
  virtual task<io_result<>> sync() = 0;

  // Flushes the entire file system that contains this file, including directory entries (syncfs). The kernel reports a
  // writeback error once per open file, so a caller that must detect every such error has to keep the same file open at
  // all times.
  virtual task<io_result<>> sync_file_system() = 0;

  // Truncates or zero-extends the file to `size_bytes`.
  virtual task<io_result<>> truncate(uint64_t size_bytes) = 0;

  [[nodiscard]] virtual task<io_result<uint64_t>> size() = 0;

  // Returns the size and mtime, for detecting writes by other processes; null if unknown. Synchronous.
  [[nodiscard]] virtual std::optional<FileStamp> stamp() const { return std::nullopt; }

  // The descriptor for sendfile in runtime/real; -1 in the simulator.
  [[nodiscard]] virtual int native_handle() const { return -1; }
};

using FilePtr = std::shared_ptr<File>;

enum class OpenMode : uint8_t {
  read,        // must exist
  read_write,  // must exist
  create,      // read/write; created if missing, otherwise left intact
  create_new,  // read/write; EEXIST if it exists
  truncate,    // read/write; created if missing, otherwise truncated
};

struct DirectoryEntry {
  std::string name;
  bool is_directory = false;
};

struct FileStatus {
  uint64_t size_bytes = 0;
  int64_t modified_ms = 0;  // wall clock
  int64_t changed_ms = 0;   // ctime; unlike modified_ms, it cannot be set
  int64_t created_ns = 0;   // birth time, which copying does not preserve; 0 if unsupported
  bool is_directory = false;
};

// Capacity and free space of a file system.
struct DiskSpace {
  uint64_t total_bytes = 0;
  uint64_t free_bytes = 0;    // available to this user
  uint64_t total_inodes = 0;  // 0 if the file system has no such limit
  uint64_t free_inodes = 0;
};

// How long the operations in a directory have been waiting for its disk; 0 if none is.
struct DiskStall {
  int64_t operation_ms = 0;  // the oldest operation other than a flush
  int64_t flush_ms = 0;      // since any flush completed; a single large flush can take long on a healthy disk
};

// An advisory inter-process file lock; released on destruction.
class FileLock {
 public:
  virtual ~FileLock() = default;
  // Makes the locked file occupy this much disk space although it stays empty; 0 frees it. Best effort.
  virtual task<void> set_ballast(uint64_t /*size_bytes*/) { return ready(); }
};

class FileSystem {
 public:
  virtual ~FileSystem() = default;

  virtual task<io_result<FilePtr>> open(std::string path, OpenMode mode) = 0;
  // Renames are atomic, and durable once the directory has been synced.
  virtual task<io_result<>> rename(std::string from, std::string to) = 0;
  virtual task<io_result<>> remove(std::string path) = 0;  // a file or an empty directory; ENOENT if missing
  // Succeeds if the directory exists, and fails with ENOENT if its parent does not.
  virtual task<io_result<>> create_directory(std::string path) = 0;
  virtual task<io_result<>> sync_directory(std::string path) = 0;
  virtual task<io_result<std::vector<DirectoryEntry>>> list(std::string path) = 0;  // sorted by name, without . and ..
  virtual task<io_result<FileStatus>> status(std::string path) = 0;                 // ENOENT if missing
  virtual task<io_result<>> set_modified_ms(std::string path, int64_t modified_ms) = 0;
  // Acquires an exclusive lock on the file, creating the file if needed. Fails with EWOULDBLOCK if the lock is already
  // held.
  virtual task<io_result<std::unique_ptr<FileLock>>> lock(std::string path) = 0;
  virtual task<io_result<DiskSpace>> space(std::string path) = 0;
  // Reads an entire externally managed file, such as a certificate. If the file's mount hangs, only the calling task
  // waits, not the shard. Fails with EFBIG above `limit_bytes`, and with ESPIPE for special files, because a pipe may
  // never reach EOF.
  virtual task<io_result<Bytes>> read_external(std::string path, uint64_t limit_bytes);
  // From now on, if the disk of `directory` hangs, only tasks that use files below it wait. Call it before opening
  // those files, and with the same spelling of the path.
  virtual void isolate(const std::string& /*directory*/) {}
  // For an isolated directory. Thread-safe, and never blocks.
  [[nodiscard]] virtual DiskStall stall(const std::string& /*directory*/) { return {}; }
  // Returns a canonical identifier for `path`, which need not exist: paths, symlinks and mounts that resolve to the
  // same directory yield the same string. The default implementation only normalizes the path lexically.
  virtual task<io_result<std::string>> identity(std::string path);
};

// Reads an entire file; fails with EFBIG if it is larger than `limit_bytes`.
task<io_result<Bytes>> read_file(FileSystem& files, std::string path, uint64_t limit_bytes = 1ULL << 30);

// Atomically replaces `path` with `contents`, so that a crash leaves either the old or the new file intact: writes
// `path`.tmp, syncs it, renames it, and syncs the directory. Kafka writes its checkpoints the same way.
task<io_result<>> write_file_atomically(FileSystem& files, std::string path, Bytes contents);

// Durably creates a directory and its ancestors by syncing the parent of each new directory. Does nothing if the
// directory exists.
task<io_result<>> make_directories(FileSystem& files, std::string path);

// Removes a directory and everything in it.
task<io_result<>> remove_tree(FileSystem& files, std::string path);

}  // namespace moldau::runtime
