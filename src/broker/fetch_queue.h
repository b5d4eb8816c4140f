// FetchQueue: those partitions of a fetch or a fetch session that need attention.
//
// A partition that has nothing more for the reader is *idle*: it holds a watch, and is not read again until it fires
// that or the client names it. So a request costs as much as has changed, however large its session is.
//
// Used on the shard of the fetch's connection. Watches fire on any shard. See docs/internals/fetch.md.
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

// The watch of one item. It lasts as long as the item, and is added to the partition again after it has fired.
class ItemWatch final : public replicas::PartitionWatch, public std::enable_shared_from_this<ItemWatch> {
 public:
  ItemWatch(std::shared_ptr<FiredWatches> fired, FetchItem& item) : fired_(std::move(fired)), item_(item) {}

  // True if the caller must add it to the partition, because none holds it.
  [[nodiscard]] bool arm() { return !is_armed_.exchange(true); }
  void fire() override;

 private:
  friend class FetchQueue;
  std::shared_ptr<FiredWatches> fired_;
  FetchItem& item_;  // valid until the watch is over
  std::atomic<bool> is_armed_{false};
};

// A partition to fetch. From version 13 on, requests contain topic ids, and `topic` is empty.
struct FetchItem {
  FetchItem() = default;
  FetchItem(const FetchItem&) = delete;
  FetchItem& operator=(const FetchItem&) = delete;
  ~FetchItem() { drop_watch(); }
  void drop_watch() {
    if (watch != nullptr) std::exchange(watch, nullptr)->abandon();
  }

  std::string topic;
  Uuid topic_id;
  int32_t partition = 0;
  int32_t current_leader_epoch = -1;
  int64_t fetch_offset = 0;
  int32_t last_fetched_epoch = -1;
  int32_t max_bytes = 0;
  int64_t log_start_offset = -1;  // of a follower; -1 from consumers

  // The values in the last response; -1 makes the next response include the partition.
  int64_t told_high_watermark = -1;
  int64_t told_log_start_offset = -1;

  // What the last read has seen of the log.
  struct Offsets {
    int64_t high_watermark = -1;
    int64_t last_stable_offset = -1;
    int64_t log_start_offset = -1;
  };
  Offsets seen;
  int64_t idle_offset = -1;  // where a consumer has nothing to read until the watch fires; -1: unknown
  std::shared_ptr<ItemWatch> watch;
  uint64_t rank = 0;  // in the order of reading
  bool is_idle = false;
  bool is_queued = false;
};

class FetchQueue {
 public:
  FetchQueue();
  FetchQueue(const FetchQueue&) = delete;
  FetchQueue& operator=(const FetchQueue&) = delete;
  ~FetchQueue();

  // The item has to be read. It must stay where it is until it has left the queue.
  void add(FetchItem& item);
  // From the next call of unread() on, the item comes after all others.
  void move_to_end(FetchItem& item) { item.rank = ++last_rank_; }
  // Removes the idle items, once a response has covered them.
  void remove_idle();

  // Adds the items whose watches have fired, and returns those that are not idle, in order. With `watches`, each has a
  // watch for the reader to arm.
  [[nodiscard]] std::vector<FetchItem*> unread(bool watches);
  // Those and the ones that have become idle, in the same order.
  [[nodiscard]] const std::vector<FetchItem*>& items() const { return items_; }
  // Fires `waiter` once a watch has fired since the last call of unread(), perhaps at once.
  void notify(std::shared_ptr<replicas::FetchWatch> waiter);

 private:
  std::vector<FetchItem*> items_;
  std::shared_ptr<FiredWatches> fired_;
  uint64_t last_rank_ = 0;
};

}  // namespace moldau::broker
