#include "broker/fetch/fetch_queue.h"

#include <algorithm>

#include "runtime/guarded.h"

namespace moldau::broker {

// The watches that have fired since the last read. This is shared state instead of cross-shard messages for two
// reasons. A partition change wakes the connection's shard only if a fetch is waiting there. And a fetch sent after a
// produce response cannot overtake the notification for the produced records, and so cannot miss them.
struct FiredWatchList {
  std::vector<std::shared_ptr<ItemWatch>> watches;
  std::shared_ptr<replicas::FetchWatch> waiter;
  bool is_closed = false;
};
struct FiredWatches : runtime::Guarded<FiredWatchList> {};

void ItemWatch::fire() {
  is_armed_ = false;
  std::shared_ptr<replicas::FetchWatch> waiter;
  fired_->with([&](FiredWatchList& fired) {
    if (fired.is_closed) return;
    fired.watches.push_back(shared_from_this());
    waiter = std::move(fired.waiter);
  });
  if (waiter != nullptr) waiter->fire();
}

FetchQueue::FetchQueue() : fired_(std::make_shared<FiredWatches>()) {}

FetchQueue::~FetchQueue() {
  fired_->with([](FiredWatchList& fired) { fired = {.is_closed = true}; });  // breaks the reference cycle
}

void FetchQueue::add(FetchItem& item) {
  if (item.rank == 0) move_to_end(item);
  item.is_idle = false;
  if (!std::exchange(item.is_queued, true)) items_.push_back(&item);
}

void FetchQueue::remove_idle() {
  for (FetchItem* item : items_) item->is_queued = !item->is_idle;
  std::erase_if(items_, [](const FetchItem* item) { return !item->is_queued; });
}

std::vector<FetchItem*> FetchQueue::items_to_read(bool create_watches) {
  fired_->with([this](FiredWatchList& fired) {
    for (const auto& watch : fired.watches)
      if (!watch->is_done()) add(watch->item_);
    fired.watches.clear();
  });
  if (!std::ranges::is_sorted(items_, {}, &FetchItem::rank)) std::ranges::sort(items_, {}, &FetchItem::rank);
  std::vector<FetchItem*> pending_items;
  pending_items.reserve(items_.size());
  for (FetchItem* item : items_) {
    if (item->is_idle) continue;
    item->caught_up_offset = -1;
    if (create_watches && item->watch == nullptr) item->watch = std::make_shared<ItemWatch>(fired_, *item);
    pending_items.push_back(item);
  }
  return pending_items;
}

void FetchQueue::set_waiter(std::shared_ptr<replicas::FetchWatch> waiter) {
  fired_->with([&](FiredWatchList& fired) {
    if (fired.watches.empty())
      fired.waiter = std::move(waiter);
    else
      waiter->fire();
  });
}

}  // namespace moldau::broker
