#include "groups/consumer/consumer_topics.h"

#include <algorithm>

#include "groups/consumer/topic_hash.h"

namespace moldau::groups {
namespace {

using metadata::MetadataImage;
using metadata::MetadataImagePtr;
using metadata::Topic;

HashedTopic to_hashed_topic(const Topic& topic, const MetadataImage& image) {
  HashedTopic hashed{.id = topic.id, .name = topic.name, .racks = {}};
  for (const metadata::Partition& partition : topic.partitions) {
    auto& racks = hashed.racks.emplace_back();
    for (const int32_t replica : partition.replicas) {
      const metadata::Broker* broker = image.find_broker(replica);
      if (broker != nullptr && broker->rack) racks.push_back(*broker->rack);
    }
  }
  return hashed;
}

}  // namespace

void TopicView::update(MetadataImagePtr image) {
  if (image == image_) return;
  const bool brokers_changed = !image->brokers.shares_root_with(image_->brokers);
  if (brokers_changed) hashes_.clear();
  if (brokers_changed || !image->topics_by_id.shares_root_with(image_->topics_by_id)) ++version_;
  if (!image->topic_ids.shares_root_with(image_->topic_ids)) last_topic_change_offset_ = image->offset.value();
  image_ = std::move(image);
}

int64_t TopicView::hash_of(const std::set<std::string>& topics) {
  std::map<std::string, int64_t> hashes;
  for (const std::string& name : topics) {
    const Uuid* id = image_->topic_ids.find(name);
    if (id == nullptr) continue;
    const metadata::TopicPtr* topic = image_->topics_by_id.find(*id);
    CachedHash& cached = hashes_[name];
    if (cached.topic != *topic) cached = {*topic, topic_hash(to_hashed_topic(**topic, *image_))};
    hashes.emplace(name, cached.hash);
  }
  return group_hash(hashes);
}

std::set<Uuid> TopicView::ids_of(const std::vector<std::string>& topics) const {
  std::set<Uuid> ids;
  for (const std::string& name : topics)
    if (const Topic* topic = image_->find_topic(name)) ids.insert(topic->id);
  return ids;
}

std::map<std::string, PartitionsPtr> compute_target(const ConsumerGroup& group, const TopicView& topics,
                                                    Assignor assignor) {
  using TopicIds = std::shared_ptr<const std::vector<Uuid>>;
  std::map<SubscriptionPtr, TopicIds> by_subscription;
  AssignorInput input;
  for (const auto& [id, member] : group.members()) {
    TopicIds& ids = by_subscription[member->subscription];
    if (ids == nullptr) {
      const std::set<Uuid> subscribed = topics.ids_of(group.topics_of(*member->subscription));
      for (const Uuid& topic_id : subscribed)
        input.partition_counts[topic_id] = static_cast<int32_t>(topics.image().find_topic(topic_id)->partitions.size());
      ids = std::make_shared<const std::vector<Uuid>>(subscribed.begin(), subscribed.end());
    }
    input.members.push_back({id, member->instance_id, ids, group.target_of(id)});
  }
  std::vector<PartitionsPtr> assigned = assign(assignor, input);
  std::map<std::string, PartitionsPtr> target;
  for (size_t i = 0; i < assigned.size(); ++i) target.emplace(input.members[i].id, std::move(assigned[i]));
  return target;
}

}  // namespace moldau::groups
