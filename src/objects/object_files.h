// ObjectFiles: the file operations behind the directory store, which owns it. Callable on any shard, concurrently, and
// safe against other processes that use the same directory. It knows neither timeouts nor error kinds.
//
// A name is a path relative to the root.
#pragma once

#include <atomic>
#include <string>

#include "objects/object_store.h"
#include "runtime/environment.h"

namespace moldau::objects {

class ObjectFiles {
 public:
  ObjectFiles(runtime::Environment& environment, std::string root);

  // Fails with ENOENT or ENOTDIR unless the root is a directory.
  runtime::task<runtime::io_result<>> check_root();
  runtime::task<runtime::io_result<>> write(std::string name, Body body);
  runtime::task<runtime::io_result<Bytes>> read(std::string name, ByteRange range);
  runtime::task<runtime::io_result<runtime::FileStatus>> status(std::string name);
  // Returns the names that start with `prefix`, unsorted.
  runtime::task<runtime::io_result<Listing>> list(std::string prefix, ListDepth depth);
  // Also removes the directories that become empty.
  runtime::task<runtime::io_result<>> remove(std::string name);

  // Makes long operations fail with ECANCELED at their next step.
  void stop() { is_stopped_ = true; }
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }
  // Grows as long as any long operation makes progress.
  [[nodiscard]] uint64_t steps() const { return steps_; }
  [[nodiscard]] std::string path_of(std::string_view name) const { return root_ + std::string(name); }

 private:
  runtime::io_result<> next_step();
  runtime::task<runtime::io_result<>> write_temporary(std::string path, const Body& body);
  runtime::task<runtime::io_result<>> publish(std::string temporary, std::string name);
  runtime::task<void> remove_abandoned_temporaries();
  runtime::task<runtime::io_result<std::vector<runtime::DirectoryEntry>>> entries_of(std::string directory);
  runtime::task<runtime::io_result<bool>> has_files(std::string directory);
  runtime::task<runtime::io_result<>> collect(std::string prefix, ListDepth depth, Listing& listing);

  runtime::Environment& environment_;
  runtime::FileSystem& files_;
  const std::string root_;  // ends in '/'
  std::atomic<bool> is_stopped_;
  std::atomic<uint64_t> steps_;
  std::atomic<int64_t> next_cleanup_uptime_ms_;
};

// Whether the error means that no file has the path.
[[nodiscard]] bool is_absent(const runtime::IoError& error);

}  // namespace moldau::objects
