// UncleanShutdown: lets a broker that was killed, or lost power, lead again without a loss of committed records.
//
// The controller does not elect a broker that ended uncleanly, because it may have lost records (KIP-966). It has lost
// none if only its process was killed, or if it has moldau.durable.acks. Then it registers as after a clean shutdown.
//
// But nothing on its disk says exactly where its logs ended, so a log that was damaged at its end looks whole. Before
// the broker can lead, it therefore compares each log of which it may be elected leader with the other replicas, and
// takes over what it lacks. At most one node is damaged: so this log is complete, or that of any other eligible
// replica.
//
// With moldau.durable.acks each log directory has a note, `.moldau_kept`, which Apache Kafka ignores: for which
// registrations of this broker its logs hold all that was confirmed. Owned by the node, on shard 0.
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

  // To be awaited before the broker registers with this incarnation id. Returns whether its logs hold all that it had
  // confirmed. `image`: the metadata before.
  [[nodiscard]] runtime::task<bool> has_kept_records(const metadata::MetadataImage& image, Uuid incarnation);

  // Compares the logs. To be awaited once they are open and other brokers are served, before this one is unfenced.
  // Waits ten seconds for an eligible replica, and half a minute for any.
  [[nodiscard]] runtime::task<void> compare_logs();

 private:
  [[nodiscard]] runtime::task<bool> read_notes(Uuid last_incarnation);
  [[nodiscard]] runtime::task<void> write_notes(std::string incarnations);

  Replicas& replicas_;
};

}  // namespace moldau::replicas
