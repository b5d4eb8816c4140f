// Repairer: restores corrupt records from other replicas. It picks up corruption found by the scrubber or a reader,
// fetches the records from the leader or a follower, and splices them in with storage/log/log_repair.h.
//
// The node creates the Repairer before loading the logs, starts it once the logs are open, and stops it before stopping
// the cleaner. Each shard has a ShardRepairer for its logs. See docs/internals/scrubbing.md.
#pragma once

#include "replicas/component.h"
#include "replicas/maintenance/shard_repairer.h"
#include "replicas/replicas.h"

namespace moldau::replicas {

class Repairer final : public Component {
 public:
  Repairer(Replicas& replicas, Cleaner& cleaner);

  // start() and stop() must be called on shard 0.
  runtime::task<void> start() override;
  runtime::task<void> stop() override;

 private:
  runtime::PerShard<ShardRepairer> per_shard_;
};

}  // namespace moldau::replicas
