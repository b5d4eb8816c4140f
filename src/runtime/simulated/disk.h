// A simulated disk and page cache that model the effects of a power loss. Disk is synchronous state only;
// SimulatedFiles adds latency and the asynchronous interface.
//
// Each file has cached contents, which programs see, and durable contents; a sync flushes the difference. After a power
// loss, a file has its synced data, an arbitrary subset of its unsynced 512-byte sectors, and any size between the
// synced and the cached size. An unsynced truncation may be rolled back, along with all later changes. Any prefix of a
// directory's unsynced changes may survive; a rename within a directory is one change, and a rename across directories
// is two. A failed sync marks the dirty pages clean: they stay readable until the next power loss, but no later sync
// writes them (as on Linux; see Rebello et al., "Can applications recover from fsync failures?", 2020).
//
// Owned by a Node and preserved across its crashes. The paths `a/b` and `/a/b` are equivalent.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "runtime/file.h"
#include "runtime/simulated/random.h"
#include "runtime/simulated/sector_set.h"

namespace moldau::runtime::simulated {

// An in-flight sync. It covers only the data written before it started.
struct InFlightSync {
  SectorSet sectors;
  uint64_t size_bytes = 0;
  uint64_t min_size_bytes = 0;
};

struct Inode {
  bool is_directory = false;
  int64_t modified_ms = 0;
  int64_t changed_ms = 0;

  // Files only:
  Bytes cached;     // contents visible to reads
  Bytes durable;    // contents on stable storage
  SectorSet dirty;  // sectors of `cached` that may differ from `durable`
  // The smallest file size since the last sync started. Below durable.size() if a truncation is not yet durable.
  uint64_t min_size_bytes = 0;
  std::list<InFlightSync> syncs;

  // Directories only:
  using Entries = std::map<std::string, std::shared_ptr<Inode>>;
  struct Change {
    std::string removed;  // name of the removed entry; empty if none
    std::string added;    // name of the added entry; empty if none
    std::shared_ptr<Inode> inode;
  };
  Entries entries;
  Entries durable_entries;
  std::vector<Change> changes;  // applied to entries, but not yet to durable_entries
};
using InodePtr = std::shared_ptr<Inode>;

class Disk {
 public:
  Disk();

  // These return 0 or an errno.
  int open(const std::string& path, OpenMode mode, int64_t now_ms, InodePtr& opened);
  int rename(const std::string& from, const std::string& to);
  int remove(const std::string& path);
  int create_directory(const std::string& path);
  int create_directories(const std::string& path);  // like mkdir -p
  int sync_directory(const std::string& path);
  int list(const std::string& path, std::vector<DirectoryEntry>& entries) const;
  int status(const std::string& path, FileStatus& status) const;
  int set_modified_ms(const std::string& path, int64_t modified_ms);
  int find(const std::string& path, InodePtr& found) const;

  [[nodiscard]] static size_t read(const Inode& file, uint64_t position, MutableByteView out);
  // If the disk fills up, writes as many bytes as fit and returns ENOSPC.
  int write(Inode& file, uint64_t position, ByteView bytes, int64_t now_ms);
  int truncate(Inode& file, uint64_t size_bytes, int64_t now_ms);

  // A sync starts with begin_sync() and finishes with end_sync() or fail_sync(). sync() performs a successful sync in a
  // single step.
  [[nodiscard]] static InFlightSync& begin_sync(Inode& file);
  static void end_sync(Inode& file, InFlightSync& sync);
  static void fail_sync(Inode& file, InFlightSync& sync);
  static void sync(Inode& file) { end_sync(file, begin_sync(file)); }

  // All linked files, in path order.
  [[nodiscard]] std::vector<InodePtr> all_files() const;
  void sync_all_directories();

  // Simulates a power loss; `random` decides which unsynced data survives.
  void crash(Random& random);

  // Simulates a process exit: the page cache survives, locks are released, and in-flight syncs are abandoned.
  void on_process_exit();

  // Flips one bit, both in the page cache and on stable storage.
  void flip_bit(const std::string& path, uint64_t byte, int bit);
  // The paths of all files under `path`, sorted.
  [[nodiscard]] std::vector<std::string> files(const std::string& path = "") const;

  uint64_t capacity_bytes = UINT64_MAX;
  // The maximum size to which truncate() extends a file. Simulated files are not sparse, so the metadata log's indexes
  // would otherwise take 40 MB of memory per process.
  uint64_t max_preallocation_bytes = UINT64_MAX;
  [[nodiscard]] uint64_t used_bytes() const;
  [[nodiscard]] uint64_t free_bytes() const;

  // Files that the running node has locked.
  std::set<const Inode*> locked;

 private:
  // Splits `path` into its parent directory and its last component.
  int parent_of(const std::string& path, InodePtr& parent, std::string& name) const;

  InodePtr root_;
};

}  // namespace moldau::runtime::simulated
