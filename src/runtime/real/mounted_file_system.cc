#include "runtime/real/mounted_file_system.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

namespace moldau::runtime::real {
namespace {

class MountedFile final : public File {
 public:
  MountedFile(std::string path, Descriptor descriptor, DiskThreads& threads)
      : path_(std::move(path)), descriptor_(std::move(descriptor)), threads_(threads) {}

  // On NFS, close() talks to the server.
  ~MountedFile() override {
    if (Shard::current_or_null() == nullptr) return;
    struct Closing : IoPool::Work {
      Descriptor descriptor;
    };
    auto closing = std::make_unique<Closing>();
    closing->descriptor = std::move(descriptor_);
    closing->run = [](IoPool::Work& work) { static_cast<Closing&>(work).descriptor = {}; };
    closing->complete = [](IoPool::Work& work) { const std::unique_ptr<Closing> owned(static_cast<Closing*>(&work)); };
    threads_.quick.submit(*closing.release());
  }

  [[nodiscard]] const std::string& path() const override { return path_; }

  task<io_result<size_t>> read_at(uint64_t position, MutableByteView buffer) override {
    co_return co_await on_io_thread(threads_.quick, [&] { return read_blocking(position, buffer); });
  }

  io_result<size_t> read_blocking(uint64_t position, MutableByteView buffer) override {
    size_t done = 0;
    while (done < buffer.size()) {
      const ssize_t n = pread(descriptor_.get(), &buffer[done], std::min(buffer.size() - done, max_call_bytes),
                              static_cast<off_t>(position + done));
      if (n == 0) break;
      if (n < 0 && errno != EINTR) return fail(IoError{errno, "read", path_});
      if (n > 0) done += static_cast<size_t>(n);
    }
    return done;
  }

  task<io_result<>> write_at(uint64_t position, std::span<const ByteView> parts) override {
    for (const ByteView part : parts) {
      MOLDAU_CO_CHECK(co_await on_io_thread(threads_.quick, [&] { return write_blocking(position, part); }));
      position += part.size();
    }
    co_return io_result<>{};
  }

  io_result<> write_blocking(uint64_t position, ByteView bytes) override {
    for (size_t done = 0; done < bytes.size();) {
      const ssize_t n = pwrite(descriptor_.get(), &bytes[done], std::min(bytes.size() - done, max_call_bytes),
                               static_cast<off_t>(position + done));
      if (n == 0 || (n < 0 && errno != EINTR)) return fail(IoError{n == 0 ? EIO : errno, "write", path_});
      if (n > 0) done += static_cast<size_t>(n);
    }
    return {};
  }

  task<io_result<>> sync() override { return call("fsync", threads_.flush, fdatasync); }
  task<io_result<>> sync_file_system() override { return call("syncfs", threads_.flush, syncfs); }
  task<io_result<>> truncate(uint64_t size_bytes) override {
    return call("truncate", threads_.quick,
                [size_bytes](int fd) { return ftruncate(fd, static_cast<off_t>(size_bytes)); });
  }

  task<io_result<uint64_t>> size() override {
    struct stat found{};
    MOLDAU_CO_CHECK(co_await call("stat", threads_.quick, [&found](int fd) { return fstat(fd, &found); }));
    co_return static_cast<uint64_t>(found.st_size);
  }

 private:
  // Many kernels do not preempt a system call, so a long one would delay a shard on the same core.
  static constexpr size_t max_call_bytes = 256 << 10;

  task<io_result<>> call(const char* operation, IoPool& pool, std::move_only_function<int(int)> system_call) {
    const int error = co_await on_io_thread(pool, [&] { return system_call(descriptor_.get()) == 0 ? 0 : errno; });
    if (error != 0) co_return fail(IoError{error, operation, path_});
    co_return io_result<>{};
  }

  const std::string path_;
  Descriptor descriptor_;
  DiskThreads& threads_;
};

// For the operations that DiskFileSystem performs inline: `start` returns a task that has already finished.
template <class Start>
std::invoke_result_t<Start&> start_on(DiskThreads& threads, Start start) {
  auto finished = co_await on_io_thread(threads.quick, [&start] { return start(); });
  co_return co_await std::move(finished);
}

}  // namespace

task<io_result<FilePtr>> MountedFileSystem::open(std::string path, OpenMode mode) {
  co_return co_await on_io_thread(threads_.quick, [&]() -> io_result<FilePtr> {
    Descriptor descriptor(::open(path.c_str(), open_flags(mode), 0644));
    struct stat found{};
    if (!descriptor.valid() || fstat(descriptor.get(), &found) != 0) return fail(IoError{errno, "open", path});
    if (S_ISDIR(found.st_mode)) return fail(IoError{EISDIR, "open", path});
    return std::make_shared<MountedFile>(path, std::move(descriptor), threads_);
  });
}

task<io_result<>> MountedFileSystem::rename(std::string from, std::string to) {
  return disk_.rename(std::move(from), std::move(to));
}

task<io_result<>> MountedFileSystem::remove(std::string path) { return disk_.remove(std::move(path)); }

task<io_result<>> MountedFileSystem::sync_directory(std::string path) { return disk_.sync_directory(std::move(path)); }

task<io_result<>> MountedFileSystem::create_directory(std::string path) {
  return start_on(threads_, [this, path] { return disk_.create_directory(path); });
}

task<io_result<std::vector<DirectoryEntry>>> MountedFileSystem::list(std::string path) {
  return start_on(threads_, [this, path] { return disk_.list(path); });
}

task<io_result<FileStatus>> MountedFileSystem::status(std::string path) {
  return start_on(threads_, [this, path] { return disk_.status(path); });
}

task<io_result<>> MountedFileSystem::set_modified_ms(std::string path, int64_t modified_ms) {
  return start_on(threads_, [this, path, modified_ms] { return disk_.set_modified_ms(path, modified_ms); });
}

task<io_result<DiskSpace>> MountedFileSystem::space(std::string path) {
  return start_on(threads_, [this, path] { return disk_.space(path); });
}

task<io_result<std::unique_ptr<FileLock>>> MountedFileSystem::lock(std::string path) {
  co_return fail(IoError{ENOTSUP, "lock", std::move(path)});
}

}  // namespace moldau::runtime::real
