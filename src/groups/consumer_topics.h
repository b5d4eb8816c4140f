// What a consumer group needs to know of the cluster's topics (KIP-848): which ones its members subscribe to, whether
// these have changed, and who gets which of their partitions.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/persistent_map.h"
#include "groups/assignor.h"
#include "groups/consumer_group.h"
#include "metadata/image.h"

namespace moldau::groups {

// The topics and racks as of the latest request, with a hash of each topic (KIP-1101). One for each coordinator.
class TopicView {
 public:
  // Takes the topics and brokers of a new image.
  void update(metadata::MetadataImagePtr image);
  // Rises when a topic or a broker changes in any way. Never 0.
  [[nodiscard]] uint64_t version() const { return version_; }
  // Offset of the metadata record by which topics were created or deleted last.
  [[nodiscard]] int64_t names_changed_at() const { return names_changed_at_; }
  [[nodiscard]] const metadata::MetadataImage& image() const { return *image_; }

  // The hash of all subscribed topics.
  [[nodiscard]] int64_t hash_of(const std::set<std::string>& topics);
  // The ids of those that exist.
  [[nodiscard]] std::set<Uuid> ids_of(const std::vector<std::string>& topics) const;

 private:
  struct Hashed {
    metadata::TopicPtr topic;
    int64_t hash = 0;
  };
  metadata::MetadataImagePtr image_ = std::make_shared<const metadata::MetadataImage>();
  uint64_t version_ = 1;
  int64_t names_changed_at_ = 0;
  std::map<std::string, Hashed> hashes_;
};

// Computes the target assignment of all members. Returns one entry for each member.
[[nodiscard]] std::map<std::string, PartitionsPtr> compute_target(const ConsumerGroup& group, const TopicView& topics,
                                                                  Assignor assignor);

}  // namespace moldau::groups
