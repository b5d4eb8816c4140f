// What a round copies of one partition, given the previous point and the partition's cut. Pure. See
// docs/internals/backup.md.
#pragma once

#include <set>

#include "protocol/messages/backup_round_request.h"
#include "protocol/messages/backup_round_response.h"
#include "storage/seal.h"
#include "tiers/catalog/remote_log.h"
#include "tiers/points/table.h"

namespace moldau::tiers {

using PartitionCut = protocol::BackupRoundResponse::PartitionCut;
using CopyOrder = protocol::BackupRoundRequest::CopyOrder;
using ExpectedLog = protocol::BackupRoundRequest::ExpectedLog;
using PartitionCopy = protocol::BackupRoundResponse::PartitionCopy;

struct CopyRules {
  std::set<Uuid> missing;       // packs and segments that the store has lost
  std::set<Uuid> stale;         // packs whose extents should move, so that the rest can be deleted
  uint32_t small_bytes = 0;     // smaller extents are merged
  uint32_t merged_extents = 0;  // how many of them at a time
};

struct CopyPlan {
  PartitionBackup kept;            // what remains of the previous point; `end` is where the copy continues
  std::optional<CopyOrder> order;  // null if `kept` is the whole log
  bool has_diverged = false;       // the previous point has records that the log has not
};

// The first offset, from `start` on, whose leader epoch the log knows. A crash can revert the log start offset to
// before the earliest leader epoch, which is no sign of a divergence.
[[nodiscard]] Offset comparable_start(const History& log, Offset start);
// The offset up to which two logs have the same leader epochs, and so the same records; at least `start`.
[[nodiscard]] Offset common_end(const History& a, const History& b, Offset start);

// `remote` is null if the partition is not tiered, or its segments are not known. Fails with the reason if the cut
// cannot be backed up.
[[nodiscard]] result<CopyPlan, std::string> plan_copy(const PartitionBackup& previous, const PartitionCut& cut,
                                                      const RemoteLog* remote, const CopyRules& rules);

// Adds what the partition's leader has copied into `packs`. Fails if that does not fit the plan.
[[nodiscard]] result<PartitionBackup, std::string> apply_copy(PartitionBackup kept, const PartitionCut& cut,
                                                              const PartitionCopy& copy, std::span<const Uuid> packs);

// What the backup of an unchanged log needs. All but `none` take a cut, and so wake the log.
enum class Upkeep : uint8_t {
  none,
  rewrite,  // can wait for a later round
  repair,
};
[[nodiscard]] Upkeep upkeep_of(const PartitionBackup& previous, bool is_compacted, const CopyRules& rules);

// Describes the log that `previous` is a whole copy of. Sets only the offsets, the last epoch and the size.
[[nodiscard]] ExpectedLog expected_log_of(const PartitionBackup& previous, bool is_compacted);
// Whether a sleeping log is that one.
[[nodiscard]] bool is_as_expected(const storage::LogSummary& log, const ExpectedLog& expected);
// Whether a sleeping log has every record of the backup, or has deleted it. False if the summary cannot tell.
[[nodiscard]] bool continues(const storage::LogSummary& log, const PartitionBackup& backup);

// The packs that were written before `before_ms`, and hold bytes that the table no longer needs.
[[nodiscard]] std::set<Uuid> find_stale_packs(const Table& table, int64_t before_ms);

}  // namespace moldau::tiers
