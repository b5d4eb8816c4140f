// Handles partial network partitions, in which two brokers can reach the controller but not each other. While both
// brokers lead partitions, neither can verify transactions with the other or send transaction markers to the other, so
// the controller fences one of them until the link recovers. Apache Kafka has no such rule.
#include <algorithm>
#include <tuple>
#include <utility>

#include "controller/broker_lists.h"
#include "controller/controller.h"
#include "controller/min_insync_rules.h"

namespace moldau::controller {

using metadata::MetadataImage;
using metadata::Partition;

namespace {

bool is_only_possible_leader(const MetadataImage& image, const Partition& partition, int32_t broker) {
  const auto has_all_records = [&](int32_t id) {
    return contains(partition.isr, id) || contains(partition.eligible_leader_replicas, id);
  };
  const auto can_take_over = [&](int32_t id) { return id != broker && has_all_records(id) && image.is_active(id); };
  return has_all_records(broker) && std::ranges::none_of(partition.replicas, can_take_over);
}

// Whether fencing `broker`, which is isolated from `peers`, would drop the partition below a min.insync.replicas that
// the partition can otherwise still meet.
bool is_needed_for_min_isr(const MetadataImage& image, const Partition& partition, int32_t broker, const Brokers& peers,
                           int32_t min_insync_replicas) {
  const auto required = std::min<int64_t>(min_insync_replicas, std::ssize(partition.replicas));
  const auto is_other = [&](int32_t id) { return id != broker && image.is_active(id); };
  const auto is_reachable = [&](int32_t id) { return is_other(id) && !contains(peers, id); };
  return std::ranges::count_if(partition.replicas, is_other) < required &&
         std::ranges::count_if(partition.replicas, is_reachable) + 1 >= required && required > 1;
}

}  // namespace

// Fencing must not make an available partition unavailable.
bool Controller::can_fence_safely(int32_t broker, const Brokers& peers) const {
  const MetadataImage& current = *image();
  for (const auto& [id, count] : broker_topics_.with_replicas_on(broker)) {
    const metadata::Topic& topic = *current.find_topic(id);
    const int32_t min_isr = effective_min_insync_replicas(current, topic.name, options_.default_min_insync_replicas);
    for (const Partition& partition : topic.partitions) {
      if (!partition.has_replica(broker)) continue;
      if (is_only_possible_leader(current, partition, broker)) return false;
      if (is_needed_for_min_isr(current, partition, broker, peers, min_isr)) return false;
    }
  }
  return true;
}

ControllerResult<std::optional<IsolatedBroker>> Controller::fence_one_isolated_broker(int64_t now_ms) {
  std::vector<IsolatedBroker> candidates;
  for (const int32_t id : broken_links_.worst_connected(*image(), now_ms)) {
    Brokers peers = broken_links_.unreachable_peers(*image(), id, now_ms);
    const bool is_fenced = can_fence_safely(id, peers);
    candidates.push_back({.id = id, .peers = std::move(peers), .is_fenced = is_fenced});
  }
  if (candidates.empty()) return {};
  const IsolatedBroker chosen = std::ranges::max(candidates, {}, [this](const IsolatedBroker& candidate) {
    int64_t leaderships = 0;
    for (const auto& [topic, count] : broker_topics_.led_by(candidate.id)) leaderships += count;
    return std::tuple(candidate.is_fenced, -leaderships, candidate.id);
  });
  ControllerResult<std::optional<IsolatedBroker>> outcome{.response = chosen};
  if (!chosen.is_fenced) return outcome;
  const metadata::Broker& broker = *image()->find_broker(chosen.id);
  add_fencing_records(broker, outcome.records);
  isolated_epochs_[broker.id] = broker.epoch;
  return outcome;
}

// Called when the broker's port refuses connections. If the broker still sends heartbeats, it is running and a firewall
// must be rejecting the connections. Treat the broker as isolated, so that it is not repeatedly unfenced and fenced
// again.
void Controller::on_broker_exited(int32_t id) {
  sessions_.expire(id);
  if (const metadata::Broker* broker = image()->find_broker(id); broker != nullptr)
    isolated_epochs_[id] = broker->epoch;
}

Brokers Controller::peers_blocking_unfence(const metadata::Broker& broker, int64_t now_ms) {
  const auto isolated = isolated_epochs_.find(broker.id);
  if (isolated == isolated_epochs_.end() || isolated->second != broker.epoch) return {};
  Brokers peers = broken_links_.unreachable_peers(*image(), broker.id, now_ms);
  if (!peers.empty() && can_fence_safely(broker.id, peers)) return peers;
  isolated_epochs_.erase(isolated);
  return {};
}

}  // namespace moldau::controller
