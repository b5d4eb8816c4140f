// The file system of one simulated process, backed by its node's Disk. Each operation randomly completes either inline
// or after a delay.
#pragma once

#include "runtime/file.h"
#include "runtime/simulated/world.h"

namespace moldau::runtime::simulated {

class SimulatedFiles final : public FileSystem {
 public:
  explicit SimulatedFiles(SimulatedEnvironment& environment) : environment_(environment) {}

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
  [[nodiscard]] DiskStall stall(const std::string& directory) override;

  // Whether changes to `path` must wait or fail, because of a DirectoryFault.
  [[nodiscard]] bool is_faulty(std::string_view path) const;
  [[nodiscard]] bool is_hung(std::string_view path) const;
  // Waits while the disk is hung. Then fails if the disk has failed, and otherwise runs `retry`.
  template <class T, class Retry>
  task<io_result<T>> after_fault(std::string path, const char* operation, Retry retry);

 private:
  [[nodiscard]] const std::pair<const std::string, DirectoryFault>* find_fault(std::string_view path) const;

  SimulatedEnvironment& environment_;
  std::multimap<std::string, int64_t> waiting_since_us_;  // by hung directory
};

class SimulatedFile final : public File {
 public:
  SimulatedFile(SimulatedEnvironment& environment, std::string path, InodePtr inode, bool writable)
      : environment_(environment), path_(std::move(path)), inode_(std::move(inode)), writable_(writable) {}

  [[nodiscard]] const std::string& path() const override { return path_; }
  task<io_result<size_t>> read_at(uint64_t position, MutableByteView buffer) override;
  io_result<size_t> read_blocking(uint64_t position, MutableByteView buffer) override {
    return read_now(position, buffer);
  }
  task<io_result<>> write_at(uint64_t position, std::span<const ByteView> parts) override;
  io_result<> write_blocking(uint64_t position, ByteView bytes) override { return write_now(position, {&bytes, 1}); }
  task<io_result<>> write_through_at(uint64_t position, ByteView bytes) override;
  task<io_result<>> sync() override;
  task<io_result<>> sync_file_system() override;
  task<io_result<>> truncate(uint64_t size_bytes) override;
  [[nodiscard]] task<io_result<uint64_t>> size() override;
  [[nodiscard]] std::optional<FileStamp> stamp() const override;

  [[nodiscard]] const Inode& inode() const { return *inode_; }

 private:
  io_result<size_t> read_now(uint64_t position, MutableByteView buffer);
  void write_prefix_now(uint64_t position, std::span<const ByteView> parts);
  io_result<> write_now(uint64_t position, std::span<const ByteView> parts);
  task<io_result<size_t>> read_later(uint64_t position, MutableByteView buffer, int64_t delay_us);
  task<io_result<>> write_later(uint64_t position, std::span<const ByteView> parts, int64_t delay_us);
  [[nodiscard]] bool should_fail_sync();
  task<io_result<>> complete_later(io_result<> outcome, int64_t delay_us);

  SimulatedEnvironment& environment_;
  std::string path_;
  InodePtr inode_;
  bool writable_;
};

}  // namespace moldau::runtime::simulated
