// MountedFileSystem: files on a mount that may hang, such as an NFS share. TransferThreads owns it.
//
// Every system call of an awaitable operation, and the closing of a file, runs on threads that serve nothing else.
#pragma once

#include "runtime/real/disk_file_system.h"

namespace moldau::runtime::real {

class MountedFileSystem final : public FileSystem {
 public:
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

  void stop() { threads_.stop(); }

 private:
  DiskThreads threads_{16, Priority::low};
  DiskFileSystem disk_{threads_, [](std::string_view) { return false; }};
};

}  // namespace moldau::runtime::real
