#include "quorum/metadata_publisher.h"

namespace moldau::quorum {

using runtime::task;

task<void> MetadataPublisher::start(metadata::MetadataImagePtr image) {
  MOLDAU_ASSERT(!is_running_);
  is_running_ = true;
  metadata::PublishedMetadata first{std::move(image), {}};
  for (const auto& [id, topic] : first.image->topics_by_id) first.changes.topics[id].is_new = true;
  publish(std::move(first));
  co_await wait_until_applied();
}

void MetadataPublisher::publish(metadata::PublishedMetadata published) {
  if (!is_running_) return;
  if (pending_) published.changes = metadata::merge_changes(std::move(pending_->changes), published.changes);
  pending_ = std::move(published);
  ++published_count_;
  if (!std::exchange(is_delivering_, true)) deliveries_.spawn(deliver());
}

task<void> MetadataPublisher::deliver() {
  while (pending_) {
    const uint64_t sequence = published_count_;
    const auto next = std::make_shared<const metadata::PublishedMetadata>(*std::exchange(pending_, std::nullopt));
    co_await steps_.make_visible(next);
    visible_count_ = sequence;
    advanced_.notify_all();
    co_await steps_.apply(next);
    applied_count_ = sequence;
    applied_offset_ = next->image->offset;
    advanced_.notify_all();
  }
  is_delivering_ = false;
}

task<void> MetadataPublisher::wait_for(const uint64_t& count, int64_t deadline_us) {
  const uint64_t sequence = published_count_;
  while (count < sequence)
    if (!co_await advanced_.wait_until(deadline_us)) break;
}

task<void> MetadataPublisher::stop() {
  is_running_ = false;
  co_await deliveries_.join();
}

}  // namespace moldau::quorum
