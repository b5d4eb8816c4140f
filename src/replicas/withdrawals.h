// Withdrawals: a replica that is damaged neither leads nor counts as in sync until it is repaired.
//
// Its broker assigns it to the directory LOST (KIP-858). The controller, Moldau's or Apache Kafka's, then takes it out
// of the ISR and does not elect it. That stands in the metadata, so it outlasts the broker. Once the replica is whole
// again, it gets its directory back. The ShardRepairer and the ReplicaFetcher do the repair.
//
// Owned by the node. Each shard reviews its own replicas once a second. docs/internals/damage.md.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "metadata/image.h"
#include "replicas/directory_assignments.h"
#include "replicas/replicas.h"
#include "runtime/per_shard.h"
#include "runtime/periodic_work.h"

namespace moldau::replicas {

struct ReplicaCondition {
  bool is_incomplete = false;     // it lacks committed records at its end, or has no log at all
  bool needs_truncation = false;  // and to be replicated again from there
  bool has_quarantine = false;    // that another replica may repair
};

// Whether the replica on `broker` should be withdrawn.
[[nodiscard]] bool must_withdraw(const metadata::Partition& partition, int32_t broker, ReplicaCondition condition);

class Withdrawals {
 public:
  Withdrawals(Replicas& replicas, DirectoryAssignments& assignments);
  ~Withdrawals();

  // Returns once the controller knows of all damage that is known here. To be awaited before the broker is unfenced.
  // False: the controller was not reached. On shard 0, like the next two.
  [[nodiscard]] runtime::task<bool> report();
  [[nodiscard]] runtime::task<void> start();
  [[nodiscard]] runtime::task<void> stop();

  // Replicas that are damaged or make no progress, a sentence each, with what to do. From any thread.
  [[nodiscard]] std::vector<std::string> problems() const;

 private:
  struct OfShard;

  [[nodiscard]] runtime::task<void> review(OfShard& own);

  Replicas& replicas_;
  DirectoryAssignments& assignments_;
  runtime::PerShard<OfShard> shards_;
};

}  // namespace moldau::replicas
