// PartitionUpdater applies an event to the partitions of a metadata image, using each topic's min.insync.replicas and
// unclean.leader.election.enable; see partition_change.h.
#pragma once

#include <utility>

#include "controller/broker_lists.h"
#include "controller/broker_topics.h"
#include "controller/controller.h"
#include "controller/min_insync_rules.h"
#include "controller/partition_assignment.h"
#include "controller/partition_change.h"

namespace moldau::controller {

// Matches the partitions with this broker in their ISR.
[[nodiscard]] inline auto in_isr(int32_t broker) {
  return [broker](const metadata::Partition& partition) { return contains(partition.isr, broker); };
}

[[nodiscard]] inline bool is_leaderless(const metadata::Partition& partition) {
  return partition.leader == metadata::no_leader;
}

// A failover with more records is split into batches, if its first record changes the state of the broker.
inline constexpr size_t max_failover_batch_records = 1000;

// Leaders wait for a broker that is out of their ISR, and ask to add it again, until they learn that it is fenced.
inline void begin_large_failover(const metadata::Broker& broker, metadata::MetadataRecords& records) {
  if (broker.fenced || records.size() <= max_failover_batch_records) return;
  protocol::BrokerRegistrationChangeRecord fencing{.broker_id = broker.id, .broker_epoch = broker.epoch, .fenced = 1};
  records.insert(records.begin(), metadata::MetadataRecord(std::move(fencing), 0));
}

class PartitionUpdater {
 public:
  // add_changes() begins with the `urgent` topics, for which clients are likely to be waiting.
  PartitionUpdater(const metadata::MetadataImage& image, const ControllerOptions& options, std::set<Uuid> urgent = {})
      : image_(image), options_(options), urgent_(std::move(urgent)) {
    rules_.is_active = [&image](int32_t broker) { return image.is_active(broker); };
    rules_.has_online_directory = [&image](int32_t broker, const Uuid& directory) {
      const metadata::Broker* found = image.find_broker(broker);
      return found == nullptr || found->has_online_directory(directory);
    };
    rules_.default_directory = [&image](int32_t broker) { return default_directory(image, broker); };
    rules_.version = &image.metadata_version();
    rules_.eligible_leader_replicas = image.feature_level(metadata::eligible_leader_replicas_feature) > 0;
  }
  // Applies one event to every partition of these topics that matches `filter`.
  void add_changes(const PartitionEvent& event, const BrokerTopics::Topics& topics, const auto& filter,
                   metadata::MetadataRecords& records) {
    records.reserve(records.size() + topics.size() + 2);  // moving a million records would double their memory
    const auto add = [&](const Uuid& id) {
      const metadata::Topic* topic = image_.find_topic(id);
      bool has_rules = false;
      for (const metadata::Partition& partition : topic->partitions) {
        if (!filter(partition)) continue;
        if (!std::exchange(has_rules, true)) load_topic_rules(*topic);
        if (auto record = partition_change(id, partition, event, rules_)) records.push_back(std::move(*record));
      }
    };
    for (const Uuid& id : urgent_)
      if (topics.contains(id)) add(id);
    for (const auto& [id, partitions] : topics)
      if (!urgent_.contains(id)) add(id);
  }
  // Applies the event to one partition. Returns null if the event changes nothing.
  [[nodiscard]] std::optional<metadata::MetadataRecord> change(const metadata::Topic& topic,
                                                               const metadata::Partition& partition,
                                                               const PartitionEvent& event) {
    load_topic_rules(topic);
    return partition_change(topic.id, partition, event, rules_);
  }
  // Runs a preferred or an unclean election. With `accepts_lost_log`, which only operators request, a replica whose log
  // is lost also qualifies. Null if no new leader would be elected.
  [[nodiscard]] std::optional<metadata::MetadataRecord> elect_leader(const metadata::Topic& topic,
                                                                     const metadata::Partition& partition,
                                                                     bool preferred, bool accepts_lost_log = false) {
    load_topic_rules(topic);
    if (!preferred) rules_.unclean_leader_election = true;
    auto record = partition_change(topic.id, partition,
                                   {.elects_preferred = preferred, .accepts_lost_log = accepts_lost_log}, rules_);
    if (!record || std::get<protocol::PartitionChangeRecord>(record->message).leader < 0) return std::nullopt;
    return record;
  }
  [[nodiscard]] bool has_elr() const { return rules_.eligible_leader_replicas; }

 private:
  void load_topic_rules(const metadata::Topic& topic) {
    rules_.min_insync_replicas =
        effective_min_insync_replicas(image_, topic.name, options_.default_min_insync_replicas);
    rules_.unclean_leader_election =
        effective_unclean_leader_election(image_, topic.name, options_.default_unclean_leader_election_enable);
  }

  const metadata::MetadataImage& image_;
  const ControllerOptions& options_;
  const std::set<Uuid> urgent_;
  PartitionRules rules_;
};

}  // namespace moldau::controller
