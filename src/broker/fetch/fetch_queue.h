// FetchQueue tracks the partitions of a fetch or fetch session that need to be read.
//
// A partition with no new data for the fetcher is *idle*. It has a watch (a one-shot change notification), and is not
// read again until the watch fires or the client includes the partition in a request. The cost of a request is
// therefore proportional to the number of changed partitions, not to the session size.
//
// Used on the connection's shard. Watches may fire on any shard. See docs/internals/fetch.md.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "replicas/fetch_watch.h"

namespace moldau::broker {

struct FetchItem;
struct FiredWatches;

// Notifies the FetchQueue when a FetchItem's partition changes. The watch is reused for the item's lifetime, and must
// be registered with the partition again after each notification.
class ItemWatch final : public replicas::PartitionWatch, public std::enable_shared_from_this<ItemWatch> {
 public:
  ItemWatch(std::shared_ptr<FiredWatches> fired, FetchItem& item) : fired_(std::move(fired)), item_(item) {}

  // Arms the watch. Returns true if it was not already armed, in which case the caller must register it with the
  // partition.
  [[nodiscard]] bool arm() { return !is_armed_.exchange(true); }
  void fire() override;

 private:
  friend class FetchQueue;
  std::shared_ptr<FiredWatches> fired_;
  FetchItem& item_;  // valid until the watch is canceled
  std::atomic<bool> is_armed_{false};
};

// A partition to fetch. From version 13 on, requests contain topic ids, and `topic` is empty.
struct FetchItem {
  FetchItem() = default;
  FetchItem(const FetchItem&) = delete;
  FetchItem& operator=(const FetchItem&) = delete;
  ~FetchItem() { drop_watch(); }
  void drop_watch() {
    if (watch != nullptr) std::exchange(watch, nullptr)->cancel();
  }

  std::string topic;
  Uuid topic_id;
  int32_t partition = 0;
  int32_t current_leader_epoch = -1;
  int64_t fetch_offset = 0;
  int32_t last_fetched_epoch = -1;
  int32_t max_bytes = 0;
  int64_t log_start_offset = -1;  // sent by followers; -1 for consumers

  // The offsets sent in the last response; -1 makes the next response include the partition.
  int64_t sent_high_watermark = -1;
  int64_t sent_log_start_offset = -1;

  // The log offsets observed by the last read.
  struct Offsets {
    int64_t high_watermark = -1;
    int64_t last_stable_offset = -1;
    int64_t log_start_offset = -1;
  };
  Offsets last_offsets;
  // The fetch offset at which a consumer would be caught up, as of the last read. Valid until the watch fires; -1 if
  // unknown.
  int64_t caught_up_offset = -1;
  std::shared_ptr<ItemWatch> watch;
  uint64_t rank = 0;  // position in the read order
  bool is_idle = false;
  bool is_queued = false;
};

class FetchQueue {
 public:
  FetchQueue();
  FetchQueue(const FetchQueue&) = delete;
  FetchQueue& operator=(const FetchQueue&) = delete;
  ~FetchQueue();

  // Queues the item for reading. Its address must remain stable while it is queued.
  void add(FetchItem& item);
  // Moves the item to the end of the read order, starting with the next items_to_read() call.
  void move_to_end(FetchItem& item) { item.rank = ++last_rank_; }
  // Removes the idle items from the queue. Call this after building the response, which may need to include them.
  void remove_idle();

  // Queues the items whose watches have fired, and returns the non-idle items in read order. If `create_watches` is
  // set, each returned item has a watch, which the caller arms when reading the partition.
  [[nodiscard]] std::vector<FetchItem*> items_to_read(bool create_watches);
  // All queued items in read order, including those that have become idle.
  [[nodiscard]] const std::vector<FetchItem*>& items() const { return items_; }
  // Fires `waiter` when any item's watch fires, or immediately if a watch has fired since the last items_to_read()
  // call.
  void set_waiter(std::shared_ptr<replicas::FetchWatch> waiter);

 private:
  std::vector<FetchItem*> items_;
  std::shared_ptr<FiredWatches> fired_;
  uint64_t last_rank_ = 0;
};

}  // namespace moldau::broker
