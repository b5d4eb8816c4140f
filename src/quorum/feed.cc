#include "quorum/feed.h"

namespace moldau::quorum {

using runtime::task;

task<void> Feed::start(metadata::MetadataImagePtr image) {
  MOLDAU_ASSERT(!is_open_);
  is_open_ = true;
  metadata::PublishedMetadata first{std::move(image), {}};
  for (const auto& [id, topic] : first.image->topics_by_id) first.changes.topics[id].is_new = true;
  publish(std::move(first));
  co_await all_applied();
}

void Feed::publish(metadata::PublishedMetadata published) {
  if (!is_open_) return;
  if (waiting_) published.changes = metadata::merged(std::move(waiting_->changes), published.changes);
  waiting_ = std::move(published);
  ++published_;
  if (!std::exchange(is_delivering_, true)) deliveries_.spawn(deliver());
}

task<void> Feed::deliver() {
  while (waiting_) {
    const uint64_t number = published_;
    const auto next = std::make_shared<const metadata::PublishedMetadata>(*std::exchange(waiting_, std::nullopt));
    co_await steps_.show(next);
    shown_ = number;
    advanced_.notify_all();
    co_await steps_.apply(next);
    applied_ = number;
    applied_offset_ = next->image->offset;
    advanced_.notify_all();
  }
  is_delivering_ = false;
}

task<void> Feed::reached(const uint64_t& count, int64_t deadline_us) {
  const uint64_t number = published_;
  while (count < number)
    if (!co_await advanced_.wait_until(deadline_us)) break;
}

task<void> Feed::stop() {
  is_open_ = false;
  co_await deliveries_.join();
}

}  // namespace moldau::quorum
