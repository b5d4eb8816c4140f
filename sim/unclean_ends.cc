#include "unclean_ends.h"

#include <algorithm>

namespace moldau::sim {

// Whether a later incarnation of the broker is in the ISR of every partition it hosts.
static bool is_in_sync(const metadata::MetadataImage& image, int32_t id, int64_t ended_epoch) {
  const metadata::Broker* broker = image.find_broker(id);
  if (broker == nullptr || broker->fenced || broker->epoch <= ended_epoch) return false;
  for (const auto& [name, topic] : image.topics_by_name)
    for (const metadata::Partition& partition : topic->partitions)
      if (partition.has_replica(id) && std::ranges::find(partition.isr, id) == partition.isr.end()) return false;
  return true;
}

void UncleanEnds::forget_recovered() {
  metadata::MetadataImagePtr image;
  for (const Server* controller : controllers_) {
    metadata::MetadataImagePtr known = controller->metadata();
    if (known != nullptr && (image == nullptr || known->offset > image->offset)) image = std::move(known);
  }
  if (image == nullptr) return;
  std::erase_if(ends_, [&](const auto& entry) { return is_in_sync(*image, entry.first, entry.second.broker_epoch); });
}

bool UncleanEnds::permit(const Server& broker, bool loses_records) {
  forget_recovered();
  for (const auto& [id, end] : ends_)
    if (id != broker.id && (loses_records || end.lost_records)) return false;
  End& end = ends_.try_emplace(broker.id, End{-1, false}).first->second;
  end.broker_epoch = std::max(end.broker_epoch, broker.broker_epoch());
  end.lost_records = end.lost_records || loses_records;
  return true;
}

bool UncleanEnds::permit_all(const std::vector<Server*>& brokers, const Server& losing) {
  if (!std::ranges::all_of(brokers, [](const Server* broker) { return broker->machine.is_running(); })) return false;
  if (!permit(losing, true)) return false;
  for (const Server* broker : brokers)
    if (broker->id != losing.id) ends_.insert_or_assign(broker->id, End{broker->broker_epoch(), false});
  return true;
}

}  // namespace moldau::sim
