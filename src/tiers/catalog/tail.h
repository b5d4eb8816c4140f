// Tail: an object with records of a partition that no remote segment holds. Its key and contents, and which tails form
// a log. Pure. See docs/internals/backup.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "objects/object_store.h"
#include "tiers/catalog/remote_segment.h"

namespace moldau::tiers {

// Everything here but the last two fields is in the key.
struct Tail {
  PartitionId partition;
  Offset from;
  Offset to;          // exclusive; equal to `from` if the tail only states where the log starts and ends
  LeaderEpoch epoch;  // epoch_before(to)
  Offset log_start;
  LeaderEpoch writer;        // the epoch of the leader that wrote it
  int64_t sequence = 0;      // increases with each attempt of that leader
  uint32_t crc32c = 0;       // of the object
  bool follows_gap = false;  // compaction ran before the backup did, so older tails may lack a tombstone
  uint64_t size_bytes = 0;
  int64_t modified_ms = 0;

  [[nodiscard]] std::string key() const;
  // Higher for a tail that was written later.
  [[nodiscard]] std::pair<LeaderEpoch, int64_t> recency() const { return {writer, sequence}; }
};

inline constexpr std::string_view all_tails_prefix = "moldau/tails/";
[[nodiscard]] std::string tails_prefix(const Uuid& topic_id);
[[nodiscard]] std::string tails_prefix(const PartitionId& partition);
// Null for any key that Tail::key() cannot return.
[[nodiscard]] std::optional<Tail> parse_tail(const objects::ObjectInfo& object);

// The leader epoch of the offset before `offset`; 0 if it is unknown.
[[nodiscard]] LeaderEpoch epoch_before(const LeaderEpochs& epochs, Offset offset);
// By Log Matching, a tail holds the records of every log that has its last offset in the same epoch.
[[nodiscard]] bool is_in_history(const Tail& tail, const History& history);

// The tails that hold consecutive offsets from `start`, in order. Where several hold an offset, the most recent counts.
[[nodiscard]] std::vector<Tail> chain_from(Offset start, std::vector<Tail> tails);

// Appends the writer's leader epochs to `batches`, and sets the size and checksum of `tail`. Fails if a batch is
// corrupt.
[[nodiscard]] result<Bytes, std::string> encode_tail(Tail& tail, Bytes batches, const LeaderEpochs& epochs);

struct TailContents {
  Bytes batches;
  LeaderEpochs epochs;
};
// Checks every byte.
[[nodiscard]] result<TailContents, std::string> decode_tail(const Tail& tail, Bytes object);

}  // namespace moldau::tiers
