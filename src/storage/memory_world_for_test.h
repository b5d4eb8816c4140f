// Test doubles: an in-memory file system that can fill up or fail on demand, and an environment with a manual clock.
// `now(task)` runs a task to completion and returns its value.
#pragma once

#include <cerrno>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "runtime/environment.h"
#include "runtime/signal.h"

namespace moldau::storage::test {

// A shard without a thread. Queued jobs run when now() is called.
class MemoryShard : public runtime::Shard {
 public:
  MemoryShard() : runtime::Shard(0) { set_current(this); }
  ~MemoryShard() override { set_current(nullptr); }
  void post(runtime::Job job) override { queue_.push_back(std::move(job)); }
  void resume_soon(std::coroutine_handle<> handle) override {
    queue_.push_back([handle] { handle.resume(); });
  }
  [[nodiscard]] int64_t now_us() const override { return 0; }
  runtime::TimerId call_at(int64_t, runtime::Job) override { MOLDAU_UNREACHABLE("a log has no timers"); }
  void cancel(runtime::TimerId) override {}
  void drain() {
    while (!queue_.empty()) {
      runtime::Job job = std::move(queue_.front());
      queue_.pop_front();
      job();
    }
  }

 private:
  std::deque<runtime::Job> queue_;
};

// Runs a task and all jobs that it queues to completion.
template <class T>
T now(runtime::task<T> work) {
  std::optional<T> value;
  struct Runner {
    struct promise_type {
      Runner get_return_object() { return {}; }
      std::suspend_never initial_suspend() noexcept { return {}; }
      std::suspend_never final_suspend() noexcept { return {}; }
      void return_void() {}
      [[noreturn]] void unhandled_exception() { MOLDAU_UNREACHABLE("unhandled exception in a test task"); }
    };
  };
  [](runtime::task<T> owned, std::optional<T>& into) -> Runner { into.emplace(co_await std::move(owned)); }(
                                                         std::move(work), value);
  dynamic_cast<MemoryShard&>(runtime::Shard::current()).drain();
  MOLDAU_ASSERT_MSG(value.has_value(), "the test task did not complete");
  return std::move(*value);
}
inline void now(runtime::task<void> work) {
  now([](runtime::task<void> owned) -> runtime::task<bool> {
    co_await std::move(owned);
    co_return true;
  }(std::move(work)));
}

class MemoryFileSystem : public runtime::FileSystem {
 public:
  struct Node {
    Bytes bytes;
    int64_t modified_ms = 0;
  };
  using NodePtr = std::shared_ptr<Node>;

  std::map<std::string, NodePtr> files;  // by path
  std::set<std::string> directories;
  int64_t free_space_bytes = INT64_MAX;  // decreases with each write
  int64_t total_space_bytes = INT64_MAX;
  int fail_syncs_with = 0;        // an errno value
  std::function<void()> on_sync;  // called during each sync
  int fail_writes_with = 0;
  std::map<std::string, std::pair<uint64_t, uint64_t>> unreadable_ranges;  // by path: reads of [first, second) get EIO
  int renames_left = INT32_MAX;                                            // renames fail with EIO once this reaches 0
  int64_t clock_ms = 0;
  size_t max_descriptors = SIZE_MAX;  // limit on open file descriptors
  size_t descriptors_used = 0;
  uint64_t open_count = 0;
  uint64_t write_count = 0;
  uint64_t sync_count = 0;
  std::set<std::string> synced_paths;
  uint64_t file_system_sync_count = 0;

  runtime::task<runtime::io_result<runtime::FilePtr>> open(std::string path, runtime::OpenMode mode) override {
    ++open_count;
    if (descriptors_used >= max_descriptors) return error<runtime::FilePtr>(EMFILE, "open", path);
    auto found = files.find(path);
    if (found == files.end()) {
      if (mode == runtime::OpenMode::read || mode == runtime::OpenMode::read_write)
        return error<runtime::FilePtr>(ENOENT, "open", path);
      found = files.emplace(path, std::make_shared<Node>()).first;
      found->second->modified_ms = clock_ms;
    } else if (mode == runtime::OpenMode::create_new) {
      return error<runtime::FilePtr>(EEXIST, "open", path);
    } else if (mode == runtime::OpenMode::truncate) {
      found->second->bytes.clear();
    }
    return runtime::ready(
        runtime::io_result<runtime::FilePtr>(std::make_shared<MemoryFile>(*this, found->second, path)));
  }
  runtime::task<runtime::io_result<>> rename(std::string from, std::string to) override {
    if (renames_left == 0) return error<void>(EIO, "rename", from);
    --renames_left;
    if (directories.contains(from)) {
      directories.erase(from);
      directories.insert(to);
      std::map<std::string, NodePtr> moved;
      for (auto& [path, node] : files)
        moved[path.starts_with(from + "/") ? to + path.substr(from.size()) : path] = node;
      files = std::move(moved);
      return done();
    }
    auto found = files.find(from);
    if (found == files.end()) return error<void>(ENOENT, "rename", from);
    files[to] = found->second;
    files.erase(from);
    return done();
  }
  runtime::task<runtime::io_result<>> remove(std::string path) override {
    if (files.erase(path) == 0 && directories.erase(path) == 0) return error<void>(ENOENT, "remove", path);
    return done();
  }
  // Also creates the ancestors, so that tests need not.
  runtime::task<runtime::io_result<>> create_directory(std::string path) override {
    for (size_t slash = path.find('/', 1); slash != std::string::npos; slash = path.find('/', slash + 1))
      directories.insert(path.substr(0, slash));
    directories.insert(path);
    return done();
  }
  runtime::task<runtime::io_result<>> sync_directory(std::string) override { return done(); }
  runtime::task<runtime::io_result<std::vector<runtime::DirectoryEntry>>> list(std::string path) override {
    if (!directories.contains(path)) return error<std::vector<runtime::DirectoryEntry>>(ENOENT, "list", path);
    std::map<std::string, bool> names;
    const auto add = [&](const std::string& child_path, bool is_directory) {
      if (!child_path.starts_with(path + "/")) return;
      const std::string rest = child_path.substr(path.size() + 1);
      if (rest.find('/') == std::string::npos) names[rest] = is_directory;
    };
    for (const auto& [name, node] : files) add(name, false);
    for (const std::string& name : directories) add(name, true);
    std::vector<runtime::DirectoryEntry> entries;
    for (const auto& [name, is_directory] : names) entries.push_back({name, is_directory});
    return runtime::ready(runtime::io_result<std::vector<runtime::DirectoryEntry>>(std::move(entries)));
  }
  runtime::task<runtime::io_result<runtime::FileStatus>> status(std::string path) override {
    if (directories.contains(path))
      return runtime::ready(runtime::io_result<runtime::FileStatus>(runtime::FileStatus{0, 0, true}));
    const auto found = files.find(path);
    if (found == files.end()) return error<runtime::FileStatus>(ENOENT, "status", path);
    return runtime::ready(runtime::io_result<runtime::FileStatus>(runtime::FileStatus{
        found->second->bytes.size(), found->second->modified_ms, found->second->modified_ms, false}));
  }
  runtime::task<runtime::io_result<>> set_modified_ms(std::string path, int64_t modified_ms) override {
    const auto found = files.find(path);
    if (found == files.end()) return error<void>(ENOENT, "utimes", path);
    found->second->modified_ms = modified_ms;
    return done();
  }
  runtime::task<runtime::io_result<std::unique_ptr<runtime::FileLock>>> lock(std::string path) override {
    using Lock = std::unique_ptr<runtime::FileLock>;
    if (!locks_.insert(path).second) return error<Lock>(EWOULDBLOCK, "lock", path);
    files.try_emplace(path, std::make_shared<Node>());
    return runtime::ready(runtime::io_result<Lock>(std::make_unique<MemoryLock>(locks_, path)));
  }
  runtime::task<runtime::io_result<runtime::DiskSpace>> space(std::string) override {
    return runtime::ready(runtime::io_result<runtime::DiskSpace>(
        runtime::DiskSpace{.total_bytes = static_cast<uint64_t>(total_space_bytes),
                           .free_bytes = static_cast<uint64_t>(free_space_bytes)}));
  }

  [[nodiscard]] Bytes& bytes_of(const std::string& path) {
    MOLDAU_ASSERT(files.contains(path));
    return files.at(path)->bytes;
  }

 private:
  struct MemoryLock : runtime::FileLock {
    MemoryLock(std::set<std::string>& owner, std::string path) : locks(owner), name(std::move(path)) {}
    ~MemoryLock() override { locks.erase(name); }
    std::set<std::string>& locks;
    std::string name;
  };

  class MemoryFile : public runtime::File {
   public:
    MemoryFile(MemoryFileSystem& owner, NodePtr node, std::string path)
        : owner_(owner), node_(std::move(node)), path_(std::move(path)) {
      ++owner_.descriptors_used;
    }
    ~MemoryFile() override { --owner_.descriptors_used; }
    [[nodiscard]] const std::string& path() const override { return path_; }
    runtime::task<runtime::io_result<size_t>> read_at(uint64_t position, MutableByteView into) override {
      return runtime::ready(read_blocking(position, into));
    }
    runtime::io_result<size_t> read_blocking(uint64_t position, MutableByteView into) override {
      if (const auto bad_range = owner_.unreadable_ranges.find(path_); bad_range != owner_.unreadable_ranges.end() &&
                                                                       position < bad_range->second.second &&
                                                                       position + into.size() > bad_range->second.first)
        return fail(runtime::IoError{EIO, "read", path_});
      const size_t size = position < node_->bytes.size() ? std::min(into.size(), node_->bytes.size() - position) : 0;
      if (size > 0) std::memcpy(into.data(), node_->bytes.data() + position, size);
      return size;
    }
    runtime::task<runtime::io_result<>> write_at(uint64_t position, std::span<const ByteView> parts) override {
      return runtime::ready(write_now(position, parts));
    }
    runtime::io_result<> write_blocking(uint64_t position, ByteView bytes) override {
      return write_now(position, {&bytes, 1});
    }
    runtime::task<runtime::io_result<>> sync() override {
      ++owner_.sync_count;
      owner_.synced_paths.insert(path_);
      if (owner_.on_sync) owner_.on_sync();
      if (owner_.fail_syncs_with != 0) return error<void>(owner_.fail_syncs_with, "fdatasync", path_);
      return done();
    }
    runtime::task<runtime::io_result<>> sync_file_system() override {
      ++owner_.file_system_sync_count;
      if (owner_.fail_syncs_with != 0) return error<void>(owner_.fail_syncs_with, "syncfs", path_);
      return done();
    }
    runtime::task<runtime::io_result<>> truncate(uint64_t size_bytes) override {
      node_->bytes.resize(size_bytes);
      return done();
    }
    runtime::task<runtime::io_result<uint64_t>> size() override {
      return runtime::ready(runtime::io_result<uint64_t>(node_->bytes.size()));
    }

   private:
    runtime::io_result<> write_now(uint64_t position, std::span<const ByteView> parts) {
      ++owner_.write_count;
      if (owner_.fail_writes_with != 0) return fail(runtime::IoError{owner_.fail_writes_with, "write", path_});
      for (const ByteView part : parts) {
        size_t size = part.size();
        // Like a real disk, write the part that fits.
        if (static_cast<int64_t>(size) > owner_.free_space_bytes) size = static_cast<size_t>(owner_.free_space_bytes);
        owner_.free_space_bytes -= static_cast<int64_t>(size);
        if (node_->bytes.size() < position + size) node_->bytes.resize(position + size);
        if (size > 0) std::memcpy(node_->bytes.data() + position, part.data(), size);
        node_->modified_ms = owner_.clock_ms;
        position += size;
        if (size < part.size()) return fail(runtime::IoError{ENOSPC, "write", path_});
      }
      return {};
    }

    MemoryFileSystem& owner_;
    NodePtr node_;
    std::string path_;
  };

  template <class T>
  static runtime::task<runtime::io_result<T>> error(int error_number, const char* operation, std::string path) {
    return runtime::ready(
        runtime::io_result<T>(std::unexpected(runtime::IoError{error_number, operation, std::move(path)})));
  }
  static runtime::task<runtime::io_result<>> done() { return runtime::ready(runtime::io_result<>()); }

  std::set<std::string> locks_;
};

class MemoryEnvironment : public runtime::Environment {
 public:
  MemoryFileSystem disk;
  static constexpr int64_t first_clock_ms = 1'750'000'000'000;
  int64_t clock_ms = first_clock_ms;
  int64_t wall_clock_lag_ms = 0;  // elapsed time not reflected in the wall clock; negative after a forward jump
  std::string current_boot_id = "boot-1";

  void advance_ms(int64_t delta_ms) { disk.clock_ms = clock_ms += delta_ms; }
  void jump_ms(int64_t delta_ms) {
    advance_ms(delta_ms);
    wall_clock_lag_ms -= delta_ms;
  }

  [[nodiscard]] const std::vector<runtime::Shard*>& shards() const override { return shards_; }
  [[nodiscard]] runtime::Shard& quorum_shard() const override { return *shards_.front(); }
  [[nodiscard]] runtime::FileSystem& files() override { return disk; }
  [[nodiscard]] runtime::Network& network() override { MOLDAU_UNREACHABLE("a log needs no network"); }
  [[nodiscard]] int64_t wall_clock_ms() const override { return clock_ms; }
  [[nodiscard]] int64_t uptime_ms() const override { return clock_ms - first_clock_ms + wall_clock_lag_ms; }
  [[nodiscard]] std::string boot_id() const override { return current_boot_id; }
  [[nodiscard]] uint64_t random() override {
    return random_ = random_ * 6364136223846793005ULL + 1442695040888963407ULL;
  }
  // If set, off-shard jobs wait for finish_off_shard_work(). Otherwise they run immediately.
  bool defers_off_shard_work = false;
  int off_shard_job_count = 0;
  void finish_off_shard_work() {
    defers_off_shard_work = false;
    off_shard_released_.notify_all();
    shard_.drain();
  }
  runtime::task<void> run_off_shard(runtime::Job work) override {
    ++off_shard_job_count;
    while (defers_off_shard_work) co_await off_shard_released_.wait();
    work();
  }

 private:
  MemoryShard shard_;
  runtime::Signal off_shard_released_;
  std::vector<runtime::Shard*> shards_{&shard_};
  uint64_t random_ = 1;
};

}  // namespace moldau::storage::test
