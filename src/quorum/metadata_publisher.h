// MetadataPublisher: delivers each new metadata image to the node's shards, in order. Changes that arrive while the
// shards are busy are merged, so a slow disk delays the shards but never the controller.
//
// Runs on the quorum shard.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "metadata/loader.h"
#include "runtime/scope.h"

namespace moldau::quorum {

class MetadataPublisher {
 public:
  // The steps that the shards perform for each image. A step must return only when every shard has completed it. The
  // publisher runs the steps sequentially, one image at a time.
  using Step = std::function<runtime::task<void>(std::shared_ptr<const metadata::PublishedMetadata>)>;
  struct Steps {
    Step make_visible;  // serve client requests from this image
    Step apply;         // create, update or delete local partitions and their files to match the image
  };

  explicit MetadataPublisher(Steps steps) : steps_(std::move(steps)) {}

  // Delivers the first image, with every topic marked as new. publish() has no effect before this call, so `image` must
  // be the newest.
  [[nodiscard]] runtime::task<void> start(metadata::MetadataImagePtr image);
  void publish(metadata::PublishedMetadata published);
  // These return once everything published before the call is visible or applied on all shards, or at the deadline.
  [[nodiscard]] runtime::task<void> wait_until_visible() { return wait_for(visible_count_); }
  [[nodiscard]] runtime::task<void> wait_until_applied(int64_t deadline_us = INT64_MAX) {
    return wait_for(applied_count_, deadline_us);
  }
  // Whether all shards have applied every published image.
  [[nodiscard]] bool is_idle() const { return applied_count_ == published_count_; }
  // The offset of the latest image that every shard has applied; no_offset before start().
  [[nodiscard]] Offset applied_offset() const { return applied_offset_; }
  // Delivers the pending changes, and ignores later ones.
  [[nodiscard]] runtime::task<void> stop();

 private:
  runtime::task<void> deliver();
  runtime::task<void> wait_for(const uint64_t& count, int64_t deadline_us = INT64_MAX);

  Steps steps_;
  std::optional<metadata::PublishedMetadata> pending_;
  bool is_running_ = false;
  bool is_delivering_ = false;
  uint64_t published_count_ = 0;  // number of images published
  uint64_t visible_count_ = 0;    // number of images visible on all shards
  uint64_t applied_count_ = 0;    // number of images applied on all shards
  Offset applied_offset_ = no_offset;
  runtime::Signal advanced_;
  runtime::Scope deliveries_;
};

}  // namespace moldau::quorum
