#include "runtime/real/disk_file_system.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <thread>

#include "base/log.h"

namespace moldau::runtime::real {

namespace {

template <class T = void>
task<io_result<T>> failed(int error_number, const char* operation, std::string subject) {
  return ready(io_result<T>(fail(IoError{error_number, operation, std::move(subject)})));
}

int make_directory(const std::string& path) {
  if (mkdir(path.c_str(), 0755) == 0) return 0;
  if (errno != EEXIST) return errno;
  struct stat found{};
  if (stat(path.c_str(), &found) != 0) return errno;
  return S_ISDIR(found.st_mode) ? 0 : ENOTDIR;
}

// A directory sync retries when file descriptors run out, because the preceding rename must survive a power loss and
// the caller cannot undo the rename.
constexpr int max_open_retries = 100;
constexpr std::chrono::milliseconds open_retry_backoff{50};

}  // namespace

int open_flags(OpenMode mode) {
  switch (mode) {
    case OpenMode::read:
      return O_RDONLY | O_CLOEXEC;
    case OpenMode::read_write:
      return O_RDWR | O_CLOEXEC;
    case OpenMode::create:
      return O_RDWR | O_CREAT | O_CLOEXEC;
    case OpenMode::create_new:
      return O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC;
    case OpenMode::truncate:
      return O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC;
  }
  MOLDAU_UNREACHABLE("invalid open mode");
}

size_t open_file_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return INT_MAX;
  return std::min<size_t>(limit.rlim_cur, INT_MAX);
}

bool DiskFileSystem::check_too_many_open_files(int error) {
  if (error != EMFILE && error != ENFILE) return false;
  if (logged_too_many_open_files_.exchange(true)) return true;
  if (error == EMFILE)
    log_error(
        "too many open files: the limit is {}. Raise it (`ulimit -n`, or LimitNOFILE= in the systemd unit) and restart "
        "the node; until then, it closes idle files, and requests that cannot get a file descriptor fail and can be "
        "retried",
        open_file_limit());
  else
    log_error("too many open files on this machine: raise fs.file-max with `sysctl`; until then some requests fail");
  return true;
}

// Runs on an I/O thread.
int DiskFileSystem::sync_directory_blocking(const std::string& path, const char*& operation) {
  operation = "open";
  Descriptor directory;
  for (int retries_left = max_open_retries;; --retries_left) {
    directory = Descriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (directory.valid()) break;
    const int error = errno;
    if (!check_too_many_open_files(error) || retries_left == 0) return error;
    std::this_thread::sleep_for(open_retry_backoff);
  }
  operation = "fsync";
  return fsync(directory.get()) == 0 ? 0 : errno;
}

void DiskFileSystem::isolate(const std::string& directory) {
  const std::lock_guard lock(mounts_mutex_);
  if (const auto [entry, is_new] = isolated_.try_emplace(directory, threads_per_disk_); is_new)
    entry->second.is_isolated = true;
}

DiskThreads& DiskFileSystem::threads_for(std::string_view path) {
  const std::lock_guard lock(mounts_mutex_);
  for (auto& [directory, threads] : isolated_)
    if (path.starts_with(directory) && (path.size() == directory.size() || path[directory.size()] == '/'))
      return threads;
  return threads_;
}

DiskStall DiskFileSystem::stall(const std::string& directory) {
  DiskThreads& disk = threads_for(directory);
  const int64_t blocked_us = disk.blocked_calls > 0 ? monotonic_us() - disk.blocked_since_us : 0;
  return {.operation_ms = std::max(blocked_us, disk.quick.oldest_job_us()) / 1000,
          .flush_ms = std::max(disk.flush.without_progress_us(), disk.write_through.oldest_job_us()) / 1000};
}

void DiskFileSystem::stop_isolated_threads() {
  for (auto& [directory, threads] : isolated_) threads.stop();
}

MountTraits& DiskFileSystem::mount_of(int descriptor, dev_t device) {
  const std::lock_guard lock(mounts_mutex_);
  std::unique_ptr<MountTraits>& mount = mounts_[device];
  if (!mount) {
    mount = std::make_unique<MountTraits>();
    struct statfs fs_stats{};
    mount->in_memory =
        fstatfs(descriptor, &fs_stats) == 0 && (fs_stats.f_type == TMPFS_MAGIC || fs_stats.f_type == RAMFS_MAGIC);
  }
  return *mount;
}

// Existing files are opened on the shard's thread; creating or truncating a file would block it for too long.
task<io_result<FilePtr>> DiskFileSystem::open(std::string path, OpenMode mode) {
  DiskThreads& threads = threads_for(path);
  int descriptor = -1;
  const auto open_with = [&](int flags, mode_t permissions) {
    descriptor = ::open(path.c_str(), flags, permissions);
    return descriptor < 0 ? errno : 0;
  };
  int error = ENOENT;
  if (mode != OpenMode::create_new && mode != OpenMode::truncate)
    error = co_await call_disk(threads, [&] { return open_with(open_flags(mode) & ~O_CREAT, 0); });
  if (error == ENOENT && (open_flags(mode) & O_CREAT) != 0)
    error = co_await on_io_thread(threads.quick,
                                  [&] { return open_with(open_flags(mode), is_private_(path) ? 0600 : 0644); });
  co_return finish_open(descriptor, error, std::move(path));
}

io_result<FilePtr> DiskFileSystem::finish_open(int fd, int open_error, std::string path) {
  Descriptor descriptor(fd);
  if (!descriptor.valid()) {
    check_too_many_open_files(open_error);
    return fail(IoError{open_error, "open", std::move(path)});
  }
  struct stat status{};
  if (fstat(descriptor.get(), &status) != 0) return fail(IoError{errno, "stat", std::move(path)});
  if (S_ISDIR(status.st_mode)) return fail(IoError{EISDIR, "open", std::move(path)});
  // Restrict files that may contain secrets to their owner, because Apache Kafka and older Moldau versions left them
  // world-readable. Files owned by another user are left unchanged.
  if ((status.st_mode & 0077) != 0 && is_private_(path)) (void)fchmod(descriptor.get(), 0600);
  MountTraits& mount = mount_of(descriptor.get(), status.st_dev);
  DiskThreads& threads = threads_for(path);
  return std::make_shared<DiskFile>(std::move(path), std::move(descriptor), threads, mount);
}

static io_result<Bytes> read_external_blocking(const std::string& path, uint64_t limit_bytes) {
  // Without O_NONBLOCK, opening a FIFO blocks until it has a writer.
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!file.valid()) return fail(IoError{errno, "open", path});
  struct stat status{};
  if (fstat(file.get(), &status) != 0) return fail(IoError{errno, "stat", path});
  if (!S_ISREG(status.st_mode)) return fail(IoError{S_ISDIR(status.st_mode) ? EISDIR : ESPIPE, "read", path});
  if (static_cast<uint64_t>(status.st_size) > limit_bytes) return fail(IoError{EFBIG, "read", path});
  Bytes contents(static_cast<size_t>(status.st_size));
  size_t count = 0;
  while (count < contents.size()) {
    const ssize_t bytes_read = ::read(file.get(), contents.data() + count, contents.size() - count);
    if (bytes_read < 0 && errno == EINTR) continue;
    if (bytes_read < 0) return fail(IoError{errno, "read", path});
    if (bytes_read == 0) break;
    count += static_cast<size_t>(bytes_read);
  }
  contents.resize(count);
  return contents;
}

task<io_result<Bytes>> DiskFileSystem::read_external(std::string path, uint64_t limit_bytes) {
  co_return co_await on_io_thread(threads_.quick, [&] { return read_external_blocking(path, limit_bytes); });
}

task<io_result<>> DiskFileSystem::rename(std::string from, std::string to) {
  const int error = co_await on_io_thread(threads_for(from).quick,
                                          [&] { return ::rename(from.c_str(), to.c_str()) == 0 ? 0 : errno; });
  if (error != 0) co_return fail(IoError{error, "rename", from + " to " + to});
  co_return io_result<>{};
}

task<io_result<>> DiskFileSystem::remove(std::string path) {
  const int error =
      co_await on_io_thread(threads_for(path).quick, [&] { return ::remove(path.c_str()) == 0 ? 0 : errno; });
  if (error != 0) co_return fail(IoError{error, "remove", path});
  co_return io_result<>{};
}

task<io_result<>> DiskFileSystem::create_directory(std::string path) {
  if (const int error = co_await call_disk(threads_for(path), [&] { return make_directory(path); }))
    co_return fail(IoError{error, "create", std::move(path)});
  co_return io_result<>{};
}

task<io_result<>> DiskFileSystem::sync_directory(std::string path) {
  const char* operation = nullptr;
  const int error =
      co_await on_io_thread(threads_for(path).flush, [&] { return sync_directory_blocking(path, operation); });
  if (error != 0) co_return fail(IoError{error, operation, path});
  co_return io_result<>{};
}

static int list_blocking(const std::string& path, std::vector<DirectoryEntry>& entries) {
  DIR* const directory = opendir(path.c_str());
  if (directory == nullptr) return errno;
  int error = 0;
  while (true) {
    errno = 0;
    const dirent* const found = readdir(directory);
    if (found == nullptr) {
      error = errno;
      break;
    }
    if (strcmp(found->d_name, ".") == 0 || strcmp(found->d_name, "..") == 0) continue;
    bool is_directory = found->d_type == DT_DIR;
    if (found->d_type == DT_UNKNOWN || found->d_type == DT_LNK) {
      struct stat status{};
      is_directory = fstatat(dirfd(directory), found->d_name, &status, 0) == 0 && S_ISDIR(status.st_mode);
    }
    entries.push_back({found->d_name, is_directory});
  }
  closedir(directory);
  return error;
}

task<io_result<std::vector<DirectoryEntry>>> DiskFileSystem::list(std::string path) {
  std::vector<DirectoryEntry> entries;
  if (const int error = co_await call_disk(threads_for(path), [&] { return list_blocking(path, entries); })) {
    check_too_many_open_files(error);
    co_return fail(IoError{error, "list", std::move(path)});
  }
  std::ranges::sort(entries, {}, &DirectoryEntry::name);
  co_return entries;
}

task<io_result<FileStatus>> DiskFileSystem::status(std::string path) {
  struct statx found{};
  const auto look_up = [&] {
    return statx(AT_FDCWD, path.c_str(), 0, STATX_BASIC_STATS | STATX_BTIME, &found) == 0 ? 0 : errno;
  };
  if (const int error = co_await call_disk(threads_for(path), look_up))
    co_return fail(IoError{error, "stat", std::move(path)});
  const auto to_ms = [](const statx_timestamp& time) -> int64_t {
    return time.tv_sec * 1000 + time.tv_nsec / 1'000'000;
  };
  const bool has_birth_time = (found.stx_mask & STATX_BTIME) != 0;
  co_return FileStatus{
      .size_bytes = found.stx_size,
      .modified_ms = to_ms(found.stx_mtime),
      .changed_ms = to_ms(found.stx_ctime),
      .created_ns = has_birth_time ? found.stx_btime.tv_sec * 1'000'000'000 + found.stx_btime.tv_nsec : 0,
      .is_directory = S_ISDIR(found.stx_mode)};
}

task<io_result<>> DiskFileSystem::set_modified_ms(std::string path, int64_t modified_ms) {
  const int64_t milliseconds = ((modified_ms % 1000) + 1000) % 1000;
  const timespec modified{.tv_sec = (modified_ms - milliseconds) / 1000, .tv_nsec = milliseconds * 1'000'000};
  const timespec times[2] = {{.tv_sec = 0, .tv_nsec = UTIME_OMIT}, modified};
  const auto set_times = [&] { return utimensat(AT_FDCWD, path.c_str(), times, 0) == 0 ? 0 : errno; };
  if (const int error = co_await call_disk(threads_for(path), set_times))
    co_return fail(IoError{error, "set the modification time of", std::move(path)});
  co_return io_result<>{};
}

task<io_result<std::unique_ptr<FileLock>>> DiskFileSystem::lock(std::string path) {
  io_result<std::unique_ptr<FileLock>> locked;
  co_await call_disk(threads_for(path), [&] {
    locked = lock_file(path, threads_for(path));
    return 0;
  });
  co_return locked;
}

task<io_result<DiskSpace>> DiskFileSystem::space(std::string path) {
  struct statvfs fs_stats{};
  if (statvfs(path.c_str(), &fs_stats) != 0)
    return failed<DiskSpace>(errno, "stat the file system of", std::move(path));
  return ready(
      io_result<DiskSpace>(DiskSpace{.total_bytes = static_cast<uint64_t>(fs_stats.f_blocks) * fs_stats.f_frsize,
                                     .free_bytes = static_cast<uint64_t>(fs_stats.f_bavail) * fs_stats.f_frsize,
                                     .total_inodes = fs_stats.f_files,
                                     .free_inodes = fs_stats.f_favail}));
}

// Returns the device and inode of the longest existing prefix, followed by the missing path components.
task<io_result<std::string>> DiskFileSystem::identity(std::string path) {
  std::error_code error;
  std::filesystem::path existing = std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  if (error) return failed<std::string>(error.value(), "resolve", std::move(path));
  if (!existing.has_filename() && existing.has_relative_path()) existing = existing.parent_path();  // trailing slash
  std::string missing;
  struct stat found{};
  while (stat(existing.c_str(), &found) != 0) {
    if (errno != ENOENT || !existing.has_relative_path()) return failed<std::string>(errno, "stat", existing.string());
    missing = "/" + existing.filename().string() + missing;
    existing = existing.parent_path();
  }
  return ready(io_result<std::string>(fmt::format("{}:{}{}", found.st_dev, found.st_ino, missing)));
}

}  // namespace moldau::runtime::real
