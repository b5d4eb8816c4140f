// Metadata snapshot files: naming, writing and reading (KIP-630).
//
// A snapshot consists of a header batch (which, since kraft.version 1, includes kraft.version and the voters), the
// image's records, and a footer batch. Offsets within the file start at 0.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "quorum/raft/voters.h"

namespace moldau::raft {

// Identifies a snapshot of everything before `end_offset`. `epoch` is the epoch of the last record in it.
struct SnapshotId {
  Offset end_offset{0};
  LeaderEpoch epoch{0};
  friend auto operator<=>(const SnapshotId&, const SnapshotId&) = default;
};

// Returns a name such as 00000000000000000258-0000000001.checkpoint (end offset, then epoch).
[[nodiscard]] std::string snapshot_file_name(SnapshotId id);
// Returns null for other files, including unfinished and deleted snapshots (".part", ".deleted").
[[nodiscard]] std::optional<SnapshotId> parse_snapshot_file_name(std::string_view name);

struct Snapshot {
  int64_t last_contained_log_timestamp_ms = 0;
  int16_t kraft_version = 0;
  std::optional<std::vector<Voter>> voters;  // since kraft.version 1
  std::vector<Bytes> records;                // encoded metadata records
};

// `id` determines the leader epoch of the batches.
[[nodiscard]] Bytes write_snapshot(const Snapshot& snapshot, SnapshotId id, int64_t now_ms);
// Fails if the footer is missing, because the snapshot is then incomplete.
[[nodiscard]] result<Snapshot, std::string> read_snapshot(ByteView bytes);

}  // namespace moldau::raft
