// Topic metadata for consumer groups (KIP-848): resolves subscribed topics, detects changes to them, and computes the
// target assignment.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/persistent_map.h"
#include "groups/assignors/assignor.h"
#include "groups/consumer/consumer_group.h"
#include "metadata/image.h"

namespace moldau::groups {

// A coordinator's view of topic and rack metadata as of its latest request, with cached per-topic hashes (KIP-1101).
class TopicView {
 public:
  // Switches to a new metadata image.
  void update(metadata::MetadataImagePtr image);
  // Incremented on any change to a topic or broker. Never 0.
  [[nodiscard]] uint64_t version() const { return version_; }
  // The offset of the latest metadata image in which update() detected a topic creation or deletion.
  [[nodiscard]] int64_t last_topic_change_offset() const { return last_topic_change_offset_; }
  [[nodiscard]] const metadata::MetadataImage& image() const { return *image_; }

  // The group metadata hash for the given subscribed topics. Unknown topics are skipped.
  [[nodiscard]] int64_t hash_of(const std::set<std::string>& topics);
  // The ids of the given topics, skipping unknown ones.
  [[nodiscard]] std::set<Uuid> ids_of(const std::vector<std::string>& topics) const;

 private:
  struct CachedHash {
    metadata::TopicPtr topic;
    int64_t hash = 0;
  };
  metadata::MetadataImagePtr image_ = std::make_shared<const metadata::MetadataImage>();
  uint64_t version_ = 1;
  int64_t last_topic_change_offset_ = 0;
  std::map<std::string, CachedHash> hashes_;
};

// Computes the target assignment of all members. Returns one entry for each member.
[[nodiscard]] std::map<std::string, PartitionsPtr> compute_target(const ConsumerGroup& group, const TopicView& topics,
                                                                  Assignor assignor);

}  // namespace moldau::groups
