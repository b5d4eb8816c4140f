// UncleanShutdown: lets a broker become leader again after a crash or power loss without losing committed records.
//
// The controller does not elect a broker after an unclean shutdown, because it may have lost records (KIP-966). No
// records are lost if only the process crashed, or with moldau.durable.acks. In those cases the broker registers as if
// it had shut down cleanly.
//
// However, its exact log end offsets may not be recorded on disk, so a log with a lost tail can look intact. Before the
// broker can become leader, it therefore compares each log for which it is eligible with the other replicas, and
// fetches any missing records. Assuming corruption on at most one node, either this log or that of any other eligible
// replica is complete.
//
// With moldau.durable.acks each log directory has a marker file, `.moldau_kept`, which Apache Kafka ignores. It lists
// the broker incarnations whose acknowledged records are all in the logs. Owned by the node, on shard 0. See
// docs/internals/durability.md.
#pragma once

#include <string>

#include "base/uuid.h"
#include "metadata/image.h"
#include "replicas/replicas.h"
#include "runtime/task.h"

namespace moldau::replicas {

class UncleanShutdown {
 public:
  explicit UncleanShutdown(Replicas& replicas) : replicas_(replicas) {}

  // Await this before the broker registers with this incarnation id. Returns whether its logs contain every record that
  // it had acknowledged. `image` is the metadata before registration.
  [[nodiscard]] runtime::task<bool> has_kept_records(const metadata::MetadataImage& image, Uuid incarnation);

  // Compares the logs with other replicas. Await this once the logs are open and inter-broker requests are being
  // served, before unfencing. Waits up to 10 s for an eligible replica, or 30 s if no replica has responded at all.
  [[nodiscard]] runtime::task<void> compare_logs();

 private:
  [[nodiscard]] runtime::task<bool> read_markers(Uuid last_incarnation);
  [[nodiscard]] runtime::task<void> write_markers(std::string incarnations);

  Replicas& replicas_;
};

}  // namespace moldau::replicas
