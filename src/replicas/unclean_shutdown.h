// UncleanShutdown: lets a broker become leader again after a crash or power loss without losing committed records.
//
// The controller does not elect a broker after an unclean shutdown, because it may have lost records (KIP-966). No
// records are lost if only the process crashed, or with moldau.durable.acks. In those cases the broker registers as if
// it had shut down cleanly.
//
// However, the exact log end offsets may not be recorded on disk, so a log that has lost its tail can look intact.
// Before the broker can become leader, it therefore compares the log of each partition that it is eligible to lead with
// the other replicas, and fetches any missing records. Comparing with one other eligible replica is enough: assuming
// corruption on at most one node, one of the two logs is complete.
//
// After a power loss, every replica may lack a different tail. The replica that the controller will elect then compares
// its log with all others. It stays withdrawn (withdrawals.h) for as long as one that does not respond is likely to
// have more.
//
// With moldau.durable.acks, the state file of each log directory (storage/state_file.h) lists the broker incarnations
// whose acknowledged records are all in the logs. See docs/internals/durability.md.
//
// Owned by the node and called on shard 0.
#pragma once

#include <string>

#include "base/uuid.h"
#include "metadata/image.h"
#include "replicas/component.h"
#include "replicas/replicas.h"
#include "runtime/task.h"

namespace moldau::replicas {

class UncleanShutdown final : public Component {
 public:
  explicit UncleanShutdown(Replicas& replicas);
  ~UncleanShutdown() override;

  // Returns whether the local logs contain every record that this broker acknowledged before the restart. Await this
  // before the broker registers with `incarnation`. `image` is the metadata before registration.
  [[nodiscard]] runtime::task<bool> has_all_acknowledged_records(const metadata::MetadataImage& image,
                                                                 Uuid incarnation);

  // Compares the logs with other replicas: all if `are_unverified`, and otherwise those with a lost tail. Await this
  // once the logs are open and inter-broker requests are being served, before unfencing. Waits up to 10 s for an
  // eligible replica, or 30 s after a power loss or if no replica has responded at all.
  [[nodiscard]] runtime::task<void> compare_logs(bool are_unverified);
  // Goes on comparing the logs that still have a lost tail, until stop().
  runtime::task<void> start() override;
  runtime::task<void> stop() override;

 private:
  struct ShardState;

  [[nodiscard]] runtime::task<bool> read_markers(Uuid last_incarnation);
  [[nodiscard]] runtime::task<void> write_markers(std::string incarnations);

  Replicas& replicas_;
  bool has_all_records_ = false;
  runtime::PerShard<ShardState> shards_;
};

}  // namespace moldau::replicas
