#include "runtime/real/disk_file.h"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <thread>

namespace moldau::runtime::real {

namespace {

// Larger transfers run on an I/O thread: copying this much memory takes about a millisecond.
constexpr size_t inline_limit_bytes = 4u << 20;
constexpr int max_iovecs_per_write = 64;

size_t total_size(std::span<const ByteView> parts) {
  size_t size = 0;
  for (const ByteView& part : parts) size += part.size();
  return size;
}

// Fills `vectors` from `parts`, skipping the first `skip` bytes. Returns the number of iovecs used.
int gather(std::span<const ByteView> parts, size_t skip, iovec (&vectors)[max_iovecs_per_write]) {
  int count = 0;
  for (const ByteView& part : parts) {
    if (skip >= part.size()) {
      skip -= part.size();
      continue;
    }
    if (count == max_iovecs_per_write) break;
    vectors[count++] = {const_cast<std::byte*>(part.data()) + skip, part.size() - skip};
    skip = 0;
  }
  return count;
}

bool is_nowait_unsupported(int error) { return error == EOPNOTSUPP || error == ENOSYS || error == EINVAL; }

}  // namespace

ssize_t pread_fully(int descriptor, uint64_t position, MutableByteView buffer) {
  size_t bytes_done = 0;
  while (bytes_done < buffer.size()) {
    const ssize_t n = pread(descriptor, buffer.data() + bytes_done, buffer.size() - bytes_done,
                            static_cast<off_t>(position + bytes_done));
    if (n == 0) break;
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return -errno;
    bytes_done += static_cast<size_t>(n);
  }
  return static_cast<ssize_t>(bytes_done);
}

DiskFile::DiskFile(std::string path, Descriptor descriptor, DiskThreads& threads, MountTraits& mount)
    : path_(std::move(path)), descriptor_(std::move(descriptor)), threads_(threads), mount_(mount) {}

DiskFile::~DiskFile() = default;

std::unexpected<IoError> DiskFile::error(int error_number, const char* operation) const {
  return fail(IoError{error_number, operation, path_});
}

ssize_t DiskFile::read_cached(uint64_t position, MutableByteView buffer) const {
  iovec vector{buffer.data(), buffer.size()};
  while (true) {
    const bool nowait = mount_.read_nowait.load(std::memory_order_relaxed);
    if (!nowait && !mount_.in_memory) return -EAGAIN;
    const ssize_t n = preadv2(descriptor_.get(), &vector, 1, static_cast<off_t>(position), nowait ? RWF_NOWAIT : 0);
    if (n >= 0) return n;
    if (errno == EINTR) continue;
    if (nowait && is_nowait_unsupported(errno)) {
      mount_.read_nowait = false;
      continue;
    }
    return -errno;
  }
}

std::optional<uint64_t> DiskFile::cached_pages(uint64_t position, uint64_t size_bytes) const {
  constexpr long cachestat_syscall = 451;  // available since Linux 6.5
  struct {
    uint64_t offset, size;
  } range{position, size_bytes};
  struct {
    uint64_t cached, dirty, writeback, evicted, recently_evicted;
  } stats{};
  if (syscall(cachestat_syscall, descriptor_.get(), &range, &stats, 0) != 0) return std::nullopt;
  return stats.cached;
}

bool DiskFile::is_cached(uint64_t position, uint64_t size_bytes) const {
  MOLDAU_ASSERT(size_bytes > 0);
  if (mount_.in_memory) return true;
  const auto cached = cached_pages(position, size_bytes);
  if (!cached) return true;  // cache state unknown: assume cached, although sendfile may block
  static const auto page = static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  const uint64_t end = position + size_bytes;
  if (*cached < (end + page - 1) / page - position / page) return false;
  // cachestat counts a page as soon as the kernel starts reading it from disk. Readahead is sequential, so if the last
  // page is readable, the whole range should be.
  std::byte last;
  return read_cached(end - 1, {&last, 1}) != -EAGAIN || !mount_.read_nowait.load(std::memory_order_relaxed);
}

task<> DiskFile::prefetch(uint64_t position, uint64_t size_bytes) {
  co_await on_io_thread(threads_.quick, [&] {
    // sendfile to /dev/null waits for the pages without copying them.
    const Descriptor dev_null(open("/dev/null", O_WRONLY | O_CLOEXEC));
    off_t offset = static_cast<off_t>(position);
    uint64_t remaining = size_bytes;
    while (remaining > 0) {
      const ssize_t n = sendfile(dev_null.get(), descriptor_.get(), &offset, remaining);
      if (n < 0 && errno == EINTR) continue;
      if (n == 0) return;
      if (n < 0) break;
      remaining -= static_cast<uint64_t>(n);
    }
    if (remaining == 0) return;
    const auto bytes = std::make_unique_for_overwrite<std::byte[]>(remaining);
    (void)pread_fully(descriptor_.get(), static_cast<uint64_t>(offset), {bytes.get(), remaining});
  });
}

task<io_result<size_t>> DiskFile::read_once_at(uint64_t position, MutableByteView buffer) {
  if (mount_.in_memory || buffer.empty() || cached_pages(position, buffer.size()) != 0)
    return read_at(position, buffer);
  return read_uncached(position, buffer);
}

// Reads without leaving the data in the page cache. Uses a separate descriptor with readahead disabled; otherwise the
// next read_once_at() would find the read-ahead pages cached, treat them as hot data, and not evict them.
task<io_result<size_t>> DiskFile::read_uncached(uint64_t position, MutableByteView buffer) {
  const ssize_t n = co_await on_io_thread(threads_.quick, [&]() -> ssize_t {
    const Descriptor reopened(
        open(("/proc/self/fd/" + std::to_string(descriptor_.get())).c_str(), O_RDONLY | O_CLOEXEC));
    if (reopened.get() < 0) return pread_fully(descriptor_.get(), position, buffer);
    (void)posix_fadvise(reopened.get(), 0, 0, POSIX_FADV_RANDOM);
    const ssize_t bytes_read = pread_fully(reopened.get(), position, buffer);
    (void)posix_fadvise(reopened.get(), static_cast<off_t>(position), static_cast<off_t>(buffer.size()),
                        POSIX_FADV_DONTNEED);
    return bytes_read;
  });
  if (n < 0) co_return error(static_cast<int>(-n), "read");
  co_return static_cast<size_t>(n);
}

task<io_result<size_t>> DiskFile::read_at(uint64_t position, MutableByteView buffer) {
  if (buffer.size() > inline_limit_bytes) return read_on_io_thread(position, buffer, 0);
  size_t bytes_done = 0;
  while (bytes_done < buffer.size()) {
    const ssize_t n = read_cached(position + bytes_done, buffer.subspan(bytes_done));
    if (n == 0) break;
    if (n == -EAGAIN) return read_on_io_thread(position, buffer, bytes_done);
    if (n < 0) return ready(io_result<size_t>(error(static_cast<int>(-n), "read")));
    bytes_done += static_cast<size_t>(n);
  }
  return ready(io_result<size_t>(bytes_done));
}

io_result<size_t> DiskFile::read_blocking(uint64_t position, MutableByteView buffer) {
  // Read in chunks: many kernels do not preempt a system call, so a shard that wakes up on this core would otherwise
  // wait for the entire read.
  constexpr size_t chunk_bytes = 128 << 10;
  size_t bytes_done = 0;
  while (bytes_done < buffer.size()) {
    std::this_thread::yield();
    const MutableByteView chunk = buffer.subspan(bytes_done, std::min(chunk_bytes, buffer.size() - bytes_done));
    const ssize_t n = pread_fully(descriptor_.get(), position + bytes_done, chunk);
    if (n < 0) return error(static_cast<int>(-n), "read");
    bytes_done += static_cast<size_t>(n);
    if (static_cast<size_t>(n) < chunk.size()) break;
  }
  return bytes_done;
}

task<io_result<size_t>> DiskFile::read_on_io_thread(uint64_t position, MutableByteView buffer, size_t bytes_done) {
  const ssize_t n = co_await on_io_thread(threads_.quick, [&] {
    return pread_fully(descriptor_.get(), position + bytes_done, buffer.subspan(bytes_done));
  });
  if (n < 0) co_return error(static_cast<int>(-n), "read");
  co_return bytes_done + static_cast<size_t>(n);
}

int DiskFile::write_some(uint64_t position, std::span<const ByteView> parts, size_t& bytes_done, bool nowait) const {
  iovec vectors[max_iovecs_per_write];
  while (true) {
    const int count = gather(parts, bytes_done, vectors);
    if (count == 0) return 0;
    const ssize_t n =
        pwritev2(descriptor_.get(), vectors, count, static_cast<off_t>(position + bytes_done), nowait ? RWF_NOWAIT : 0);
    if (n >= 0) {
      if (n == 0) return EIO;
      bytes_done += static_cast<size_t>(n);
    } else if (errno != EINTR) {
      return errno;
    }
  }
}

// On file systems without RWF_NOWAIT support (ext4), buffered writes still run on the shard's thread: they only copy
// into the page cache, and a thread handoff costs several times as much.
task<io_result<>> DiskFile::write_at(uint64_t position, std::span<const ByteView> parts) {
  size_t bytes_done = 0;
  if (total_size(parts) > inline_limit_bytes) return write_on_io_thread(position, parts, 0);
  if (mount_.write_nowait.load(std::memory_order_relaxed)) {
    const int nowait_error = write_some(position, parts, bytes_done, true);
    if (nowait_error == 0) return ready(io_result<>{});
    if (nowait_error == EAGAIN) return write_on_io_thread(position, parts, bytes_done);
    if (!is_nowait_unsupported(nowait_error)) return ready(io_result<>(error(nowait_error, "write")));
    mount_.write_nowait = false;
  }
  return write_between_jobs(position, parts, bytes_done);
}

task<io_result<>> DiskFile::write_between_jobs(uint64_t position, std::span<const ByteView> parts, size_t bytes_done) {
  const int error_number = co_await call_disk(threads_, [&] { return write_some(position, parts, bytes_done, false); });
  if (error_number != 0) co_return error(error_number, "write");
  co_return io_result<>{};
}

task<io_result<>> DiskFile::write_on_io_thread(uint64_t position, std::span<const ByteView> parts, size_t bytes_done) {
  const int error_number =
      co_await on_io_thread(threads_.quick, [&] { return write_some(position, parts, bytes_done, false); });
  if (error_number != 0) co_return error(error_number, "write");
  co_return io_result<>{};
}

io_result<> DiskFile::write_blocking(uint64_t position, ByteView bytes) {
  size_t bytes_done = 0;
  threads_.begin_blocked_call();
  const int error_number = write_some(position, {&bytes, 1}, bytes_done, false);
  threads_.end_blocked_call();
  if (error_number != 0) return error(error_number, "write");
  return {};
}

task<io_result<>> DiskFile::write_through_at(uint64_t position, ByteView bytes) {
  const int error_number = co_await on_io_thread(threads_.write_through, [&] {
    constexpr size_t alignment = 4096;
    const auto buffer = std::make_unique_for_overwrite<std::byte[]>(bytes.size() + alignment);
    std::byte* const aligned = buffer.get() + (alignment - reinterpret_cast<uintptr_t>(buffer.get()) % alignment);
    std::copy_n(bytes.data(), bytes.size(), aligned);
    bool is_direct = fcntl(descriptor_.get(), F_SETFL, O_DIRECT) == 0;
    for (size_t bytes_done = 0; bytes_done < bytes.size();) {
      const iovec vector{aligned + bytes_done, bytes.size() - bytes_done};
      const ssize_t n = pwritev2(descriptor_.get(), &vector, 1, static_cast<off_t>(position + bytes_done), RWF_DSYNC);
      if (n > 0)
        bytes_done += static_cast<size_t>(n);
      else if (n < 0 && errno == EINVAL && std::exchange(is_direct, false))  // the file system has larger blocks
        (void)fcntl(descriptor_.get(), F_SETFL, 0);
      else if (n == 0 || errno != EINTR)
        return n == 0 ? EIO : errno;
    }
    return 0;
  });
  if (error_number != 0) co_return error(error_number, "write");
  co_return io_result<>{};
}

task<io_result<>> DiskFile::sync() {
  const int error_number =
      co_await on_io_thread(threads_.flush, [&] { return fdatasync(descriptor_.get()) == 0 ? 0 : errno; });
  if (error_number != 0) co_return error(error_number, "fsync");
  co_return io_result<>{};
}

task<io_result<>> DiskFile::sync_file_system() {
  const int error_number =
      co_await on_io_thread(threads_.flush, [&] { return syncfs(descriptor_.get()) == 0 ? 0 : errno; });
  if (error_number != 0) co_return error(error_number, "syncfs");
  co_return io_result<>{};
}

task<io_result<>> DiskFile::truncate(uint64_t size_bytes) {
  const int error_number = co_await call_disk(
      threads_, [&] { return ftruncate(descriptor_.get(), static_cast<off_t>(size_bytes)) == 0 ? 0 : errno; });
  if (error_number != 0) co_return error(error_number, "truncate");
  co_return io_result<>{};
}

task<io_result<uint64_t>> DiskFile::size() {
  struct stat status{};
  if (fstat(descriptor_.get(), &status) != 0) return ready(io_result<uint64_t>(error(errno, "stat")));
  return ready(io_result<uint64_t>(static_cast<uint64_t>(status.st_size)));
}

std::optional<FileStamp> DiskFile::stamp() const {
  struct stat status{};
  if (fstat(descriptor_.get(), &status) != 0) return std::nullopt;
  return FileStamp{static_cast<uint64_t>(status.st_size),
                   status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1'000'000};
}

}  // namespace moldau::runtime::real
