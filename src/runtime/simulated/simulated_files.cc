#include "runtime/simulated/simulated_files.h"

#include <cerrno>

#include "base/crc32c.h"
#include "runtime/simulated/simulated_environment.h"

namespace moldau::runtime::simulated {

namespace {

// Picks the latency of the next operation; 0 means that it completes inline.
int64_t choose_delay(SimulatedEnvironment& environment) {
  const DiskFaults& faults = environment.node().disk_faults;
  Random& random = environment.world().random();
  if (random.chance(faults.slow)) return random.between(1, faults.max_slow_us);
  return random.chance(faults.deferred) ? random.between(1, faults.max_latency_us) : 0;
}

template <class T = void>
io_result<T> failed(int error_number, const char* operation, const std::string& subject) {
  return fail(IoError{error_number, operation, subject});
}
io_result<> errno_to_result(int error_number, const char* operation, const std::string& subject) {
  if (error_number != 0) return failed(error_number, operation, subject);
  return {};
}

// Returns `outcome` after a delay. Directory operations take effect immediately; only their completion is delayed.
template <class T>
task<io_result<T>> complete_after(io_result<T> outcome, int64_t delay_us) {
  co_await suspend_for_us(delay_us);
  co_return outcome;
}
template <class T>
task<io_result<T>> maybe_delay(SimulatedEnvironment& environment, io_result<T> outcome) {
  const int64_t delay_us = choose_delay(environment);
  if (delay_us == 0) return ready(std::move(outcome));
  return complete_after(std::move(outcome), delay_us);
}

class SimulatedLock final : public FileLock {
 public:
  SimulatedLock(Disk& disk, InodePtr inode) : disk_(disk), inode_(std::move(inode)) {
    disk_.locked.insert(inode_.get());
  }
  ~SimulatedLock() override { disk_.locked.erase(inode_.get()); }

 private:
  Disk& disk_;
  InodePtr inode_;
};

}  // namespace

const std::pair<const std::string, DirectoryFault>* SimulatedFiles::find_fault(std::string_view path) const {
  for (const auto& fault : environment_.node().disk_faults.directories)
    if (path.starts_with(fault.first) && (path.size() == fault.first.size() || path[fault.first.size()] == '/'))
      return &fault;
  return nullptr;
}

bool SimulatedFiles::is_faulty(std::string_view path) const {
  const auto* fault = find_fault(path);
  return fault != nullptr && fault->second != DirectoryFault::full;
}

// Lookups in the cache survive a failure. On a hung disk, they queue up behind other operations.
bool SimulatedFiles::is_hung(std::string_view path) const {
  const auto* fault = find_fault(path);
  return fault != nullptr && fault->second == DirectoryFault::hung;
}

template <class T, class Retry>
task<io_result<T>> SimulatedFiles::after_fault(std::string path, const char* operation, Retry retry) {
  const auto waiting = waiting_since_us_.emplace(find_fault(path)->first, environment_.world().now_us());
  while (is_hung(path)) co_await suspend_for_us(100'000);
  waiting_since_us_.erase(waiting);
  if (is_faulty(path)) co_return failed<T>(EIO, operation, path);
  co_return co_await retry();
}

DiskStall SimulatedFiles::stall(const std::string& directory) {
  const auto oldest = waiting_since_us_.lower_bound(directory);
  if (oldest == waiting_since_us_.end() || oldest->first != directory) return {};
  return {.operation_ms = (environment_.world().now_us() - oldest->second) / 1000};
}

static SimulatedFiles& files_of(SimulatedEnvironment& environment) {
  return static_cast<SimulatedFiles&>(environment.files());
}

task<io_result<FilePtr>> SimulatedFiles::open(std::string path, OpenMode mode) {
  if (mode == OpenMode::read || mode == OpenMode::read_write ? is_hung(path) : is_faulty(path))
    return after_fault<FilePtr>(path, "open", [=, this] { return open(path, mode); });
  InodePtr inode;
  Node& node = environment_.node();
  if (environment_.world().random().chance(node.disk_faults.emfile_error)) {
    environment_.world().trace("open", path, static_cast<uint64_t>(mode), EMFILE);
    return maybe_delay(environment_, failed<FilePtr>(EMFILE, "open", path));
  }
  int error = node.disk.open(path, mode, environment_.wall_clock_ms(), inode);
  if (error == 0 && inode->is_directory) error = EISDIR;
  environment_.world().trace("open", path, static_cast<uint64_t>(mode), static_cast<uint64_t>(error));
  if (error != 0) return maybe_delay(environment_, failed<FilePtr>(error, "open", path));
  return maybe_delay(environment_, io_result<FilePtr>(std::make_shared<SimulatedFile>(
                                       environment_, std::move(path), std::move(inode), mode != OpenMode::read)));
}

task<io_result<>> SimulatedFiles::rename(std::string from, std::string to) {
  if (is_faulty(from)) return after_fault<void>(from, "rename", [=, this] { return rename(from, to); });
  const int error = environment_.node().disk.rename(from, to);
  environment_.world().trace("rename", from + " to " + to, static_cast<uint64_t>(error));
  return maybe_delay(environment_, errno_to_result(error, "rename", from + " to " + to));
}

task<io_result<>> SimulatedFiles::remove(std::string path) {
  if (is_faulty(path)) return after_fault<void>(path, "remove", [=, this] { return remove(path); });
  const int error = environment_.node().disk.remove(path);
  environment_.world().trace("remove", path, static_cast<uint64_t>(error));
  return maybe_delay(environment_, errno_to_result(error, "remove", path));
}

task<io_result<>> SimulatedFiles::create_directory(std::string path) {
  if (is_faulty(path)) return after_fault<void>(path, "create", [=, this] { return create_directory(path); });
  const int error = environment_.node().disk.create_directory(path);
  environment_.world().trace("mkdir", path, static_cast<uint64_t>(error));
  return maybe_delay(environment_, errno_to_result(error, "create", path));
}

task<io_result<>> SimulatedFiles::sync_directory(std::string path) {
  if (is_faulty(path)) co_return co_await after_fault<void>(path, "fsync", [&] { return sync_directory(path); });
  // The sync takes effect only after the delay, so that a crash can interrupt it.
  co_await suspend_for_us(choose_delay(environment_) + 1);
  if (environment_.world().random().chance(environment_.node().disk_faults.emfile_error))
    co_return failed(EMFILE, "open", path);
  const int error = environment_.node().disk.sync_directory(path);
  environment_.world().trace("sync directory", path, static_cast<uint64_t>(error));
  co_return errno_to_result(error, "fsync", path);
}

task<io_result<std::vector<DirectoryEntry>>> SimulatedFiles::list(std::string path) {
  if (is_hung(path)) return after_fault<std::vector<DirectoryEntry>>(path, "list", [=, this] { return list(path); });
  std::vector<DirectoryEntry> entries;
  if (const int error = environment_.node().disk.list(path, entries))
    return maybe_delay(environment_, failed<std::vector<DirectoryEntry>>(error, "list", path));
  return maybe_delay(environment_, io_result<std::vector<DirectoryEntry>>(std::move(entries)));
}

task<io_result<FileStatus>> SimulatedFiles::status(std::string path) {
  if (is_hung(path)) return after_fault<FileStatus>(path, "stat", [=, this] { return status(path); });
  FileStatus status;
  if (const int error = environment_.node().disk.status(path, status))
    return maybe_delay(environment_, failed<FileStatus>(error, "stat", path));
  return maybe_delay(environment_, io_result<FileStatus>(status));
}

task<io_result<>> SimulatedFiles::set_modified_ms(std::string path, int64_t modified_ms) {
  return maybe_delay(environment_, errno_to_result(environment_.node().disk.set_modified_ms(path, modified_ms),
                                                   "set the modification time of", path));
}

task<io_result<std::unique_ptr<FileLock>>> SimulatedFiles::lock(std::string path) {
  using Lock = std::unique_ptr<FileLock>;
  Disk& disk = environment_.node().disk;
  InodePtr inode;
  if (const int error = disk.open(path, OpenMode::create, environment_.wall_clock_ms(), inode))
    return maybe_delay(environment_, failed<Lock>(error, "lock", path));
  if (disk.locked.contains(inode.get())) return maybe_delay(environment_, failed<Lock>(EWOULDBLOCK, "lock", path));
  return maybe_delay(environment_, io_result<Lock>(std::make_unique<SimulatedLock>(disk, std::move(inode))));
}

task<io_result<DiskSpace>> SimulatedFiles::space(std::string path) {
  FileStatus status;
  Disk& disk = environment_.node().disk;
  if (const int error = disk.status(path, status))
    return maybe_delay(environment_, failed<DiskSpace>(error, "stat the file system of", path));
  if (const auto* fault = find_fault(path); fault != nullptr && fault->second == DirectoryFault::full)
    return maybe_delay(environment_, io_result<DiskSpace>(DiskSpace{.total_bytes = disk.capacity_bytes}));
  return maybe_delay(environment_, io_result<DiskSpace>(
                                       DiskSpace{.total_bytes = disk.capacity_bytes, .free_bytes = disk.free_bytes()}));
}

io_result<size_t> SimulatedFile::read_now(uint64_t position, MutableByteView buffer) {
  if (environment_.world().random().chance(environment_.node().disk_faults.read_error))
    return failed<size_t>(EIO, "read", path_);
  return Disk::read(*inode_, position, buffer);
}

task<io_result<size_t>> SimulatedFile::read_at(uint64_t position, MutableByteView buffer) {
  if (SimulatedFiles& files = files_of(environment_);
      environment_.node().disk_faults.has_cold_cache && files.is_hung(path_))
    return files.after_fault<size_t>(path_, "read", [=, this] { return read_at(position, buffer); });
  const int64_t delay_us = choose_delay(environment_);
  if (delay_us == 0) return ready(read_now(position, buffer));
  return read_later(position, buffer, delay_us);
}

task<io_result<size_t>> SimulatedFile::read_later(uint64_t position, MutableByteView buffer, int64_t delay_us) {
  co_await suspend_for_us(delay_us);
  co_return read_now(position, buffer);
}

io_result<> SimulatedFile::write_now(uint64_t position, std::span<const ByteView> parts) {
  if (!writable_) return failed(EBADF, "write", path_);
  Node& node = environment_.node();
  World& world = environment_.world();
  const bool inject_error = world.random().chance(node.disk_faults.write_error);
  uint32_t crc = 0;
  const uint64_t start = position;
  for (ByteView part : parts) {
    if (inject_error && world.random().chance(0.5)) part = part.first(world.random().below(part.size() + 1));
    const int error = node.disk.write(*inode_, position, part, environment_.wall_clock_ms());
    crc = crc32c(part, crc);
    position += part.size();
    if (world.random().chance(node.disk_faults.early_writeback)) Disk::sync(*inode_);
    if (error != 0) {
      world.trace("write fails", path_, start, static_cast<uint64_t>(error));
      return failed(error, "write", path_);
    }
    if (inject_error && world.random().chance(0.5)) break;
  }
  world.trace(inject_error ? "torn write" : "write", path_, start, (position - start) << 32 | crc);
  return errno_to_result(inject_error ? EIO : 0, "write", path_);
}

task<io_result<>> SimulatedFile::write_at(uint64_t position, std::span<const ByteView> parts) {
  if (SimulatedFiles& files = files_of(environment_); files.is_faulty(path_))
    return files.after_fault<void>(path_, "write", [=, this] { return write_at(position, parts); });
  const int64_t delay_us = choose_delay(environment_);
  if (delay_us == 0) return ready(write_now(position, parts));
  // The data reaches the page cache when the write starts, when it completes, or partly at each point. A crash during
  // the write can therefore leave all, none or a prefix of the data.
  Random& random = environment_.world().random();
  if (random.chance(0.4)) return complete_later(write_now(position, parts), delay_us);
  if (random.chance(0.3)) write_prefix_now(position, parts);
  return write_later(position, parts, delay_us);
}

// Unlike write_at, this never stops within a sector.
task<io_result<>> SimulatedFile::write_through_at(uint64_t position, ByteView bytes) {
  if (SimulatedFiles& files = files_of(environment_); files.is_faulty(path_))
    co_return co_await files.after_fault<void>(path_, "write", [&] { return write_through_at(position, bytes); });
  MOLDAU_CO_CHECK(write_now(position, {&bytes, 1}));
  co_return co_await sync();
}

void SimulatedFile::write_prefix_now(uint64_t position, std::span<const ByteView> parts) {
  if (!writable_) return;
  Node& node = environment_.node();
  size_t size = 0;
  for (const ByteView part : parts) size += part.size();
  uint64_t remaining = environment_.world().random().below(size + 1);
  environment_.world().trace("partial write", path_, position, remaining);
  for (ByteView part : parts) {
    part = part.first(std::min<size_t>(part.size(), remaining));
    if (node.disk.write(*inode_, position, part, environment_.wall_clock_ms()) != 0) return;
    position += part.size();
    remaining -= part.size();
  }
}

task<io_result<>> SimulatedFile::write_later(uint64_t position, std::span<const ByteView> parts, int64_t delay_us) {
  co_await suspend_for_us(delay_us);
  co_return write_now(position, parts);
}

task<io_result<>> SimulatedFile::complete_later(io_result<> outcome, int64_t delay_us) {
  co_await suspend_for_us(delay_us);
  co_return outcome;
}

bool SimulatedFile::should_fail_sync() {
  DiskFaults& faults = environment_.node().disk_faults;
  const bool fails = environment_.world().random().chance(faults.sync_error);
  if (faults.fail_next_syncs == 0) return fails;
  --faults.fail_next_syncs;
  return true;
}

task<io_result<>> SimulatedFile::sync() {
  if (SimulatedFiles& files = files_of(environment_); files.is_faulty(path_))
    co_return co_await files.after_fault<void>(path_, "fsync", [this] { return sync(); });
  InFlightSync& sync = Disk::begin_sync(*inode_);
  co_await suspend_for_us(choose_delay(environment_) + environment_.node().disk_faults.sync_us + 1);
  const bool fails = should_fail_sync();
  environment_.world().trace(fails ? "sync fails" : "sync", path_, inode_->cached.size());
  if (fails)
    Disk::fail_sync(*inode_, sync);
  else
    Disk::end_sync(*inode_, sync);
  co_return errno_to_result(fails ? EIO : 0, "fsync", path_);
}

// Syncs all files and directories. Directories are persisted in the state that they have when the sync completes, which
// includes all changes made before it started.
task<io_result<>> SimulatedFile::sync_file_system() {
  if (SimulatedFiles& files = files_of(environment_); files.is_faulty(path_))
    co_return co_await files.after_fault<void>(path_, "syncfs", [this] { return sync_file_system(); });
  Disk& disk = environment_.node().disk;
  std::vector<std::pair<InodePtr, InFlightSync*>> in_flight;
  for (InodePtr& file : disk.all_files()) {
    InFlightSync& sync = Disk::begin_sync(*file);
    in_flight.emplace_back(std::move(file), &sync);
  }
  co_await suspend_for_us(choose_delay(environment_) + environment_.node().disk_faults.sync_us + 1);
  const bool fails = should_fail_sync();
  environment_.world().trace(fails ? "syncfs fails" : "syncfs", path_, in_flight.size());
  for (const auto& [file, sync] : in_flight) {
    if (fails)
      Disk::fail_sync(*file, *sync);
    else
      Disk::end_sync(*file, *sync);
  }
  if (!fails) disk.sync_all_directories();
  co_return errno_to_result(fails ? EIO : 0, "syncfs", path_);
}

task<io_result<>> SimulatedFile::truncate(uint64_t size_bytes) {
  if (SimulatedFiles& files = files_of(environment_); files.is_faulty(path_))
    return files.after_fault<void>(path_, "truncate", [=, this] { return truncate(size_bytes); });
  const int error = environment_.node().disk.truncate(*inode_, size_bytes, environment_.wall_clock_ms());
  environment_.world().trace("truncate", path_, size_bytes, static_cast<uint64_t>(error));
  return maybe_delay(environment_, errno_to_result(error, "truncate", path_));
}

task<io_result<uint64_t>> SimulatedFile::size() {
  return maybe_delay(environment_, io_result<uint64_t>(inode_->cached.size()));
}

std::optional<FileStamp> SimulatedFile::stamp() const { return FileStamp{inode_->cached.size(), inode_->modified_ms}; }

}  // namespace moldau::runtime::simulated
