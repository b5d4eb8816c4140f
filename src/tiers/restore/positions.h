// Positions: replays a partition of __consumer_offsets or __share_group_state, and lowers the positions that lie beyond
// the restored logs. Otherwise groups would skip the new records that get those offsets. That happens only in topics
// that are not backed up, and in partitions that the point lacks. Pure.
#pragma once

#include <map>

#include "coordinators/share_state/share_partition_state.h"
#include "groups/offsets/offset_store.h"
#include "tiers/restore/report.h"

namespace moldau::tiers {

struct RestoredOffsets {
  Offset log_start;
  Offset end;
};
struct RestoredTopicOffsets {
  Uuid id;
  std::vector<RestoredOffsets> partitions;
};
using RestoredLogs = std::map<std::string, RestoredTopicOffsets, std::less<>>;

class Positions {
 public:
  using Offsets = std::map<groups::OffsetKey, groups::CommittedOffset>;

  explicit Positions(bool is_share_state) : is_share_state_(is_share_state) {}

  // Takes the batches in order. Invalid records are skipped, as the coordinators do.
  void replay(ByteView batch);
  void end_transaction(ProducerId producer, bool is_commit);
  [[nodiscard]] const Offsets& committed() const { return committed_; }
  // The records to append. Offsets of transactions that are still open do not count.
  [[nodiscard]] std::vector<groups::CoordinatorRecord> lower(const RestoredLogs& logs,
                                                             std::vector<LoweredOffset>& lowered) const;

 private:
  void replay_offset(ByteView key, std::optional<ByteView> value, Offset offset, ProducerId transaction);
  void replay_share_state(ByteView key, std::optional<ByteView> value);

  bool is_share_state_;
  Offsets committed_;
  std::map<ProducerId, Offsets> pending_;
  std::map<share::SharePartitionKey, share::SharePartitionState> shares_;
};

}  // namespace moldau::tiers
