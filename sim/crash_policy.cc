#include "crash_policy.h"

#include <fmt/format.h>

#include <algorithm>

namespace moldau::sim {

// Whether a later incarnation of the broker is in the ISR of every partition it hosts.
static bool is_in_sync(const metadata::MetadataImage& image, int32_t id, int64_t crashed_epoch) {
  const metadata::Broker* broker = image.find_broker(id);
  if (broker == nullptr || broker->fenced || broker->epoch <= crashed_epoch) return false;
  for (const auto& [topic_id, topic] : image.topics_by_id)
    for (const metadata::Partition& partition : topic->partitions)
      if (partition.has_replica(id) && std::ranges::find(partition.isr, id) == partition.isr.end()) return false;
  return true;
}

metadata::MetadataImagePtr CrashPolicy::latest_metadata() const {
  metadata::MetadataImagePtr image;
  for (const Server* controller : controllers_) {
    metadata::MetadataImagePtr controller_image = controller->metadata();
    if (controller_image != nullptr && (image == nullptr || controller_image->offset > image->offset))
      image = std::move(controller_image);
  }
  return image;
}

void CrashPolicy::remove_recovered() {
  const metadata::MetadataImagePtr image = latest_metadata();
  if (image == nullptr) return;
  std::erase_if(crashes_,
                [&](const auto& entry) { return is_in_sync(*image, entry.first, entry.second.broker_epoch); });
}

bool CrashPolicy::has_last_intact_replica(const Server& broker) const {
  const metadata::MetadataImagePtr image = latest_metadata();
  if (image == nullptr) return !damaged_.empty();
  for (const auto& [topic_id, topic] : image->topics_by_id)
    for (const metadata::Partition& partition : topic->partitions) {
      const auto damaged = damaged_.find(fmt::format("{}-{}", topic->name, partition.index));
      if (damaged == damaged_.end() || damaged->second.contains(broker.id)) continue;
      const auto would_be_lost = [&](int32_t id) { return id == broker.id || damaged->second.contains(id); };
      if (std::ranges::all_of(partition.isr, would_be_lost)) return true;
    }
  return false;
}

bool CrashPolicy::try_reserve_crash(const Server& broker, bool loses_records) {
  remove_recovered();
  if (loses_records && has_last_intact_replica(broker)) return false;
  for (const auto& [id, crash] : crashes_)
    if (id != broker.id && (loses_records || crash.lost_records)) return false;
  Crash& crash = crashes_.try_emplace(broker.id, Crash{-1, false}).first->second;
  crash.broker_epoch = std::max(crash.broker_epoch, broker.broker_epoch());
  crash.lost_records = crash.lost_records || loses_records;
  return true;
}

bool CrashPolicy::try_reserve_cluster_crash(const std::vector<Server*>& brokers, const Server& victim) {
  if (!std::ranges::all_of(brokers, [](const Server* broker) { return broker->machine.is_running(); })) return false;
  if (!try_reserve_crash(victim, true)) return false;
  for (const Server* broker : brokers)
    if (broker->id != victim.id) crashes_.insert_or_assign(broker->id, Crash{broker->broker_epoch(), false});
  return true;
}

}  // namespace moldau::sim
