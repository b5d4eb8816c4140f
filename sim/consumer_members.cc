// Members of a KIP-848 consumer group.
#include "epoch_member.h"

namespace moldau::sim {

runtime::task<void> join_consumer_group(runtime::Environment& environment, Workload& workload, std::string group,
                                        std::string instance_id, uint64_t seed) {
  return run_epoch_members<client::ConsumerMembership>(environment, workload, std::move(group), std::move(instance_id),
                                                       seed);
}

}  // namespace moldau::sim
