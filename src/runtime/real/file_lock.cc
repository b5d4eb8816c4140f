#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <mutex>
#include <set>
#include <utility>

#include "runtime/real/disk_file_system.h"

namespace moldau::runtime::real {

namespace {

// POSIX record locks are per process: they do not exclude a second caller in the same process, and closing any
// descriptor of a file releases the lock on that file. So this code tracks the locked files and never reopens them.
using FileId = std::pair<dev_t, ino_t>;
std::mutex locked_mutex;
std::set<FileId>& locked_files() {
  static std::set<FileId> files;
  return files;
}

bool is_locked_here(FileId id) {
  const std::lock_guard guard(locked_mutex);
  return locked_files().contains(id);
}

class RecordLock final : public FileLock {
 public:
  RecordLock(Descriptor descriptor, FileId id, DiskThreads& threads)
      : descriptor_(std::move(descriptor)), id_(id), threads_(threads) {}
  ~RecordLock() override {
    const std::lock_guard guard(locked_mutex);
    descriptor_.reset();
    locked_files().erase(id_);
  }

  task<void> set_ballast(uint64_t size_bytes) override {
    co_await call_disk(threads_, [&] {
      const int file = descriptor_.get();
      const int outcome = size_bytes == 0 ? ftruncate(file, 0)
                                          : fallocate(file, FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(size_bytes));
      return outcome == 0 ? 0 : errno;
    });
  }

 private:
  Descriptor descriptor_;
  FileId id_;
  DiskThreads& threads_;
};

}  // namespace

io_result<std::unique_ptr<FileLock>> lock_file(const std::string& path, DiskThreads& threads) {
  const auto lock_error = [&](int error_number) { return fail(IoError{error_number, "lock", path}); };
  struct stat status{};
  // Check by path first: opening and closing a file that this process has locked would release the lock.
  if (stat(path.c_str(), &status) == 0 && is_locked_here({status.st_dev, status.st_ino}))
    return lock_error(EWOULDBLOCK);
  Descriptor descriptor(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
  if (!descriptor.valid() || fstat(descriptor.get(), &status) != 0) return lock_error(errno);
  struct flock whole_file{};
  whole_file.l_type = F_WRLCK;
  whole_file.l_whence = SEEK_SET;
  if (fcntl(descriptor.get(), F_SETLK, &whole_file) != 0) return lock_error(errno == EACCES ? EWOULDBLOCK : errno);
  // The previous holder may have unlinked the file, in which case the next process would lock a different inode.
  struct stat path_status{};
  if (stat(path.c_str(), &path_status) != 0 || path_status.st_ino != status.st_ino ||
      path_status.st_dev != status.st_dev)
    return lock_error(EWOULDBLOCK);
  const FileId id{status.st_dev, status.st_ino};
  const std::lock_guard guard(locked_mutex);  // only now: the calls above wait for a hung disk
  MOLDAU_ASSERT_MSG(locked_files().insert(id).second, "two tasks must not lock the same file concurrently");
  return std::make_unique<RecordLock>(std::move(descriptor), id, threads);
}

}  // namespace moldau::runtime::real
