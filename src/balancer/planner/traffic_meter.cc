#include "balancer/planner/traffic_meter.h"

#include <utility>

namespace moldau::balancer {

void TrafficMeter::measure(ClusterModel& model, int64_t now_ms) {
  const auto elapsed_ms = static_cast<double>(std::max<int64_t>(1, now_ms - std::exchange(sampled_ms_, now_ms)));
  const double weight = elapsed_ms / (elapsed_ms + static_cast<double>(time_constant_ms_));
  const double decay = time_constant_ms_ == 0 ? 1 : 1 - weight;
  const std::vector<Sample> previous_samples = std::exchange(samples_, {});
  for (Partition& partition : model.partitions) {
    Sample& sample = samples_.emplace_back(partition.id);
    if (const ReplicaLog* log = partition.find_log(partition.leader)) {
      sample.leader = log->broker;
      sample.size_bytes = log->size_bytes;
    }
    const auto previous = std::ranges::lower_bound(previous_samples, partition.id, {}, &Sample::partition);
    if (previous == previous_samples.end() || previous->partition != partition.id) continue;
    sample.growth_bytes = previous->growth_bytes;
    sample.measured_ms = previous->measured_ms;
    sample.confidence = previous->confidence + weight * (1 - previous->confidence);
    const auto growth_bytes = static_cast<double>(sample.size_bytes - previous->size_bytes);
    if (sample.leader >= 0 && sample.leader == previous->leader && growth_bytes >= 0) {
      sample.growth_bytes = decay * (sample.growth_bytes + growth_bytes);
      sample.measured_ms = decay * (sample.measured_ms + elapsed_ms);
    }
    if (sample.measured_ms > 0)
      partition.bytes_per_second =
          static_cast<int64_t>(sample.confidence * sample.growth_bytes * 1000 / sample.measured_ms);
  }
}

}  // namespace moldau::balancer
