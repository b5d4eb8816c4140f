// Periodic elections: preferred leader election (auto.leader.rebalance.enable), and unclean leader election for
// leaderless partitions whose topic allows it (unclean.leader.election.enable).
#include <algorithm>

#include "controller/controller.h"
#include "controller/partition_updater.h"

namespace moldau::controller {

using metadata::MetadataImage;
using metadata::MetadataRecords;
using metadata::Partition;

namespace {

// Limits how many leadership changes the brokers must apply at a time. The next periodic election handles the remaining
// partitions.
constexpr size_t max_elections = 1000;

bool can_return_to_preferred(const MetadataImage& image, const Partition& partition) {
  const int32_t preferred = partition.replicas.front();
  return partition.leader != preferred && partition.leader != metadata::no_leader && image.is_active(preferred) &&
         std::ranges::find(partition.isr, preferred) != partition.isr.end();
}

}  // namespace

MetadataRecords Controller::elect_preferred_leaders() const {
  const MetadataImage& current = *image();
  MetadataRecords records;
  if (current.totals.not_preferred == current.totals.offline) return records;
  PartitionUpdater updater(current, options_);
  for (const auto& [id, topic] : current.topics_by_id)
    for (const Partition& partition : topic->partitions) {
      if (!can_return_to_preferred(current, partition)) continue;
      if (records.size() == max_elections) return records;
      if (auto record = updater.elect_leader(*topic, partition, true)) records.push_back(std::move(*record));
    }
  return records;
}

MetadataRecords Controller::elect_missing_leaders() const {
  MetadataRecords records;
  PartitionUpdater updater(*image(), options_, topics_in_use());
  for (const auto& [id, broker] : image()->brokers) {
    if (broker->fenced)
      updater.add_changes({.broker_to_remove = id}, broker_topics_.with_replicas_on(id), in_isr(id), records);
    if (!records.empty()) return records;
  }
  updater.add_changes({}, broker_topics_.led_by(metadata::no_leader), is_leaderless, records);
  std::erase_if(records, [](const metadata::MetadataRecord& record) {
    return std::get<protocol::PartitionChangeRecord>(record.message).leader < 0;
  });
  return records;
}

MetadataRecords Controller::elect_unclean_leaders() const {
  const MetadataImage& current = *image();
  MetadataRecords records;
  PartitionUpdater updater(current, options_);
  for (const auto& [id, partitions] : broker_topics_.led_by(metadata::no_leader)) {
    const metadata::Topic* topic = current.find_topic(id);
    if (!effective_unclean_leader_election(current, topic->name, options_.default_unclean_leader_election_enable))
      continue;
    for (const Partition& partition : topic->partitions) {
      if (partition.leader != metadata::no_leader) continue;
      if (records.size() == max_elections) return records;
      if (auto record = updater.elect_leader(*topic, partition, false)) records.push_back(std::move(*record));
    }
  }
  return records;
}

}  // namespace moldau::controller
