#include "coordinators/delivery_queues.h"

namespace moldau::coordinators {

using runtime::task;

DeliveryQueues::DeliveryQueues(replicas::Replicas& replicas)
    : checkpoint_interval_ms_(replicas.config.logs.log_flush_offset_checkpoint_interval_ms),
      here_(replicas.environment.shards(), [](const runtime::Shard&) { return std::make_unique<Here>(); }) {}

void DeliveryQueues::open(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  Here& here = here_.of(shard.shard);
  if (here.is_stopped || !partition.has_delivery_times()) return;
  auto& queue = here.queues[{partition.topic_id(), partition.index()}];
  MOLDAU_ASSERT(!queue);
  queue = std::make_unique<DeliveryQueue>(partition.shared_from_this(), checkpoint_interval_ms_);
  queue->start();
}

task<void> DeliveryQueues::became_leader(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  open(shard, partition);
  return runtime::ready();
}

void DeliveryQueues::delivery_changed(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  const auto& queues = here_.of(shard.shard).queues;
  const auto found = queues.find({partition.topic_id(), partition.index()});
  if (found == queues.end())
    open(shard, partition);
  else
    found->second->settings_changed();
}

task<void> DeliveryQueues::resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  auto ended = here_.of(shard.shard).queues.extract({partition.topic_id(), partition.index()});
  if (!ended.empty()) co_await ended.mapped()->stop();
}

task<void> DeliveryQueues::stop() {
  return here_.on_all([](Here& here) -> task<void> {
    here.is_stopped = true;
    for (auto& [key, queue] : std::exchange(here.queues, {})) co_await queue->stop();
  });
}

task<std::vector<MetricFamily>> DeliveryQueues::describe() {
  const auto of_shards = co_await here_.on_all([](const Here& here) {
    std::vector<MetricSample> found;
    for (const auto& [key, queue] : here.queues)
      found.push_back({.labels = {{"topic", queue->partition().topic()}, {"partition", std::to_string(key.partition)}},
                       .value = static_cast<double>(queue->waiting())});
    return found;
  });
  MetricFamily family{.name = "moldau_delayed_records",
                      .help = "Records that wait for their delivery time, or with priorities for a consumer.",
                      .kind = MetricKind::gauge,
                      .samples = {}};
  for (const auto& samples : of_shards) family.samples.insert(family.samples.end(), samples.begin(), samples.end());
  std::vector<MetricFamily> families;
  families.push_back(std::move(family));
  co_return families;
}

}  // namespace moldau::coordinators
