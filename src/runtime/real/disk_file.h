// The Linux File implementation: page cache hits are served inline, everything else on I/O threads.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <optional>

#include "runtime/file.h"
#include "runtime/real/descriptor.h"
#include "runtime/real/event_shard.h"
#include "runtime/real/io_pool.h"

namespace moldau::runtime::real {

// The capabilities of a mounted file system, discovered by probing. Shared by its files across all shards.
struct MountTraits {
  bool in_memory = false;               // tmpfs: reads never block
  std::atomic<bool> read_nowait{true};  // preadv2(RWF_NOWAIT) works
  std::atomic<bool> write_nowait{true};
};

// `co_await call_disk(disk, f)` runs a system call that normally returns at once, and returns its errno or 0. If the
// disk is isolated and the call blocks, only the caller waits.
template <class F>
auto call_disk(DiskThreads& threads, F f) {
  struct Awaiter : DiskCall {
    F f;
    int error_number = 0;

    Awaiter(DiskThreads& called, F&& function) : f(std::move(function)) { disk = &called; }
    [[nodiscard]] bool await_ready() {
      if (disk->is_isolated && Shard::current_or_null() != nullptr) return false;
      error_number = f();
      return true;
    }
    void await_suspend(std::coroutine_handle<> coroutine) {
      await_from(coroutine);
      run = [](IoPool::Work& work) {
        auto& self = static_cast<Awaiter&>(work);
        self.error_number = self.f();
      };
      static_cast<EventShard*>(caller_shard)->submit(*this);
    }
    int await_resume() const { return error_number; }
  };
  return Awaiter(threads, std::move(f));
}

class DiskFile final : public File {
 public:
  DiskFile(std::string path, Descriptor descriptor, DiskThreads& threads, MountTraits& mount);
  ~DiskFile() override;

  [[nodiscard]] const std::string& path() const override { return path_; }
  task<io_result<size_t>> read_at(uint64_t position, MutableByteView buffer) override;
  io_result<size_t> read_blocking(uint64_t position, MutableByteView buffer) override;
  task<io_result<size_t>> read_once_at(uint64_t position, MutableByteView buffer) override;
  task<io_result<>> write_at(uint64_t position, std::span<const ByteView> parts) override;
  io_result<> write_blocking(uint64_t position, ByteView bytes) override;
  task<io_result<>> write_through_at(uint64_t position, ByteView bytes) override;
  task<io_result<>> sync() override;
  task<io_result<>> sync_file_system() override;
  task<io_result<>> truncate(uint64_t size_bytes) override;
  [[nodiscard]] task<io_result<uint64_t>> size() override;
  [[nodiscard]] std::optional<FileStamp> stamp() const override;
  [[nodiscard]] int native_handle() const override { return descriptor_.get(); }

  // Non-blocking read from the page cache. Returns the number of bytes read (0 at EOF) or a negated errno: -EAGAIN if
  // the data at `position` is not cached.
  [[nodiscard]] ssize_t read_cached(uint64_t position, MutableByteView buffer) const;
  // Returns the number of cached pages in this range, or null if the kernel cannot report it.
  [[nodiscard]] std::optional<uint64_t> cached_pages(uint64_t position, uint64_t size_bytes) const;
  // Whether sendfile can send this range without blocking on disk I/O.
  [[nodiscard]] bool is_cached(uint64_t position, uint64_t size_bytes) const;
  // Loads a range into the page cache on an I/O thread. Errors are ignored; the next reader will encounter them.
  [[nodiscard]] task<> prefetch(uint64_t position, uint64_t size_bytes);

 private:
  task<io_result<size_t>> read_uncached(uint64_t position, MutableByteView buffer);
  task<io_result<size_t>> read_on_io_thread(uint64_t position, MutableByteView buffer, size_t bytes_done);
  task<io_result<>> write_on_io_thread(uint64_t position, std::span<const ByteView> parts, size_t bytes_done);
  task<io_result<>> write_between_jobs(uint64_t position, std::span<const ByteView> parts, size_t bytes_done);
  // Writes `parts`, skipping the first `bytes_done` bytes, and advances `bytes_done`. Returns 0 or an errno.
  [[nodiscard]] int write_some(uint64_t position, std::span<const ByteView> parts, size_t& bytes_done,
                               bool nowait) const;
  [[nodiscard]] std::unexpected<IoError> error(int error_number, const char* operation) const;

  std::string path_;
  Descriptor descriptor_;
  DiskThreads& threads_;
  MountTraits& mount_;
};

// Blocking read until `buffer` is full or EOF. Returns the number of bytes read or a negated errno.
[[nodiscard]] ssize_t pread_fully(int descriptor, uint64_t position, MutableByteView buffer);

}  // namespace moldau::runtime::real
