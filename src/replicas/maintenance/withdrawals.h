// Withdrawals: withdraws a replica (takes it offline) that is corrupt, or whose disk is full or hung. That keeps it out
// of the ISR and out of leader elections until it has recovered.
//
// The broker assigns the replica to the LOST directory (KIP-858). The controller, Moldau's or Apache Kafka's, then
// removes the replica from the ISR and does not elect it. The assignment is stored in the metadata, so it survives
// broker restarts. Once the replica is intact again, the broker assigns it back to its actual directory. The
// ShardRepairer and the ReplicaFetcher do the repair.
//
// Owned by the node. Each shard checks its own replicas once a second. See docs/internals/corruption.md.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "metadata/image.h"
#include "replicas/component.h"
#include "replicas/directories/directory_assignments.h"
#include "replicas/replicas.h"
#include "runtime/per_shard.h"
#include "runtime/periodic_work.h"

namespace moldau::replicas {

struct ReplicaCondition {
  bool is_incomplete = false;            // the log is missing, or has lost committed records from its start or tail
  bool has_lost_tail = false;            // a power loss may have taken records that another replica still has
  bool needs_truncation = false;         // must be truncated and replicated again
  bool has_quarantined_records = false;  // has quarantined records that another replica may supply
  bool is_hung = false;                  // its disk does not respond
  bool lacks_space = false;              // its disk has no room for its next records
};

// Whether the replica on `broker` should be withdrawn.
[[nodiscard]] bool must_withdraw(const metadata::Partition& partition, int32_t broker, ReplicaCondition condition,
                                 int32_t min_insync_replicas = 1);

class Withdrawals final : public Component {
 public:
  Withdrawals(Replicas& replicas, DirectoryAssignments& assignments);
  ~Withdrawals() override;

  // Reports all known corruption to the controller. Await this before the broker is unfenced. Returns false if the
  // controller was unreachable. Must be called on shard 0, like start() and stop().
  [[nodiscard]] runtime::task<bool> report();
  runtime::task<void> start() override;
  runtime::task<void> stop() override;

  // One actionable message for each corrupt or stalled replica. Thread-safe.
  [[nodiscard]] std::vector<std::string> problems(const metadata::MetadataImage*) const override;

 private:
  struct ShardState;

  [[nodiscard]] runtime::task<void> check_replicas(ShardState& state);

  Replicas& replicas_;
  DirectoryAssignments& assignments_;
  runtime::PerShard<ShardState> shards_;
};

}  // namespace moldau::replicas
