// BlockCache: downloads the maps and blocks of remote segments, and keeps them within moldau.remote.cache.bytes. Each
// block is verified and stored in an unlinked file, so it can be served like a local segment and needs no cleanup.
//
// Lookups never wait. A download is shared by all who want it and outlives their requests; when it ends, the consumers
// of the segment's partition are woken. Owned by TieredStorage and used on shard 0.
//
// Consumers may want more blocks at a time than fit. A block that is not read to its end then stays, and the others
// wait for it, because evicting it would only have it downloaded again. The exception is a reader that gets nothing at
// all.
#pragma once

#include <map>
#include <memory>

#include "tiers/catalog/block_checker.h"
#include "tiers/context.h"

namespace moldau::tiers {

struct Block {
  runtime::FilePtr file;
  BlockContents contents;
};
using BlockPtr = std::shared_ptr<const Block>;
using SegmentMapPtr = std::shared_ptr<const SegmentMap>;

class BlockCache {
 public:
  explicit BlockCache(Context& context);

  // A read-ahead only uses spare capacity, and never evicts what a reader still needs. A lookup does not come back.
  enum class Demand : uint8_t { read, read_ahead, lookup };
  // Both return null while the download runs or cannot start yet. A failed download is repeated after a second.
  [[nodiscard]] log_result<SegmentMapPtr> find_map(const RemoteSegmentPtr& segment, Demand demand);
  [[nodiscard]] log_result<BlockPtr> find_block(const RemoteSegmentPtr& segment, const SegmentMapPtr& map, size_t index,
                                                Demand demand, uint64_t reader = 0);
  // Records that the reader has got records.
  void mark_served(uint64_t reader);
  // The block if it is in the cache; starts no download.
  [[nodiscard]] BlockPtr cached_block(const RemoteSegment& segment, size_t index) const;
  // Records that a reader has reached the end of the block, which makes it the first choice for eviction.
  void mark_finished(const RemoteSegment& segment, size_t index);
  // Whether the block's reader appears to be sequential.
  [[nodiscard]] bool is_read_sequentially(const RemoteSegment& segment, size_t index) const;

  // Drops idle entries, and gives way if the disk is filling up. Call every second.
  [[nodiscard]] runtime::task<void> maintain();
  // Returns when no download is running. Stop the store first.
  [[nodiscard]] runtime::task<void> join() { return tasks_.join(); }
  [[nodiscard]] uint64_t size_bytes() const { return blocks_.cost; }
  [[nodiscard]] uint64_t error_count() const { return error_count_; }

 private:
  using Key = std::pair<Uuid, size_t>;  // the segment id, and the block index or 0
  struct Entry {
    uint64_t cost = 0;
    bool is_loading = true;
    SegmentMapPtr map;
    BlockPtr block;
    std::optional<storage::Error> error;
    int64_t used_us = 0;
    int64_t expires_us = INT64_MAX;  // for errors and corrupt blocks
    int64_t protected_until_us = 0;  // a reader is at work
    int64_t awaited_until_us = 0;    // a reader has not reached the end, and is expected back
    int reads = 0;
    bool is_sequential = false;
  };
  struct Reader {
    int64_t asked_us = 0;
    std::optional<int64_t> refused_since_us;
  };
  struct Pool {
    std::map<Key, Entry> entries;
    uint64_t cost = 0;
    uint64_t capacity = 0;
  };

  [[nodiscard]] Entry* use(Pool& pool, const Key& key, Demand demand);
  [[nodiscard]] bool is_protected(const Entry& entry) const;
  [[nodiscard]] bool is_starving(uint64_t reader);
  [[nodiscard]] bool make_room(Pool& pool, uint64_t cost, Demand demand, bool evicts_awaited);
  void erase(Pool& pool, std::map<Key, Entry>::iterator entry);
  runtime::task<void> load_map(RemoteSegmentPtr segment);
  runtime::task<void> load_block(RemoteSegmentPtr segment, SegmentMapPtr map, size_t index);
  runtime::task<log_result<Block>> download(const RemoteSegment& segment, const SegmentMap& map, size_t index);
  runtime::task<log_result<runtime::FilePtr>> create_file(uint64_t size_bytes);
  runtime::task<void> finish(Entry& entry, RemoteSegmentPtr segment, std::optional<storage::Error> error);
  [[nodiscard]] storage::DirectoryHealthPtr directory() const;

  Context& context_;
  Pool maps_;                // the cost is memory
  Pool blocks_;              // the cost is disk space
  uint64_t min_block_cost_;  // bounds the number of open files
  runtime::Semaphore map_slots_;
  runtime::Semaphore block_slots_;  // bounds the memory of running downloads
  std::map<uint64_t, Reader> readers_;
  runtime::Mutex file_mutex_;
  runtime::Scope tasks_;
  uint64_t error_count_ = 0;
};

}  // namespace moldau::tiers
