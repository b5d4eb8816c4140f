// TrafficMeter: estimates each partition's produce traffic from the growth of its leader's log, because no admin
// request reports traffic. Pure; the caller provides the time.
#pragma once

#include <vector>

#include "balancer/planner/cluster_model.h"

namespace moldau::balancer {

class TrafficMeter {
 public:
  // The estimate is an exponential moving average with this time constant. With 0, it is the plain mean.
  explicit TrafficMeter(int64_t time_constant_ms) : time_constant_ms_(time_constant_ms) {}

  // Sets Partition::bytes_per_second. An interval in which the log shrank or the leader changed counts as an average
  // one, so call this more often than retention deletes segments.
  void measure(ClusterModel& model, int64_t now_ms);

 private:
  struct Sample {
    PartitionId partition;
    int32_t leader = -1;  // -1 if the size is unknown
    int64_t size_bytes = 0;
    double growth_bytes = 0;  // a decaying sum over the usable intervals
    double measured_ms = 0;   // likewise
    double confidence = 0;    // approaches 1 with the time constant, so that an early burst moves nothing
  };

  int64_t time_constant_ms_;
  int64_t sampled_ms_ = 0;
  std::vector<Sample> samples_;  // sorted by partition
};

}  // namespace moldau::balancer
