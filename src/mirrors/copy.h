// Copy: what the leader of a mirror partition knows about the source's partition. None of it is stored: the next leader
// finds the same. Owned by the Copier of the partition's shard.
#pragma once

#include <optional>
#include <string>

#include "protocol/record_batch.h"
#include "replicas/partition_key.h"

namespace moldau::mirrors {

class Link;

inline constexpr const char* missing_right_reason =
    "the mirror's login lacks the right to Read the topic at the source (TOPIC_AUTHORIZATION_FAILED)";

struct Copy {
  static constexpr int64_t never = INT64_MIN / 2;

  replicas::PartitionKey key;
  LeaderEpoch leader_epoch;  // ours
  uint64_t generation = 0;   // changes with the partition's leader epoch and mirror state

  // The source, as last seen.
  LeaderEpoch source_epoch = no_leader_epoch;
  Offset source_start{0};
  Offset source_end = no_offset;
  int64_t contact_ms = never;

  // While it fetches:
  Link* link = nullptr;
  uint64_t compared_connection = 0;  // the link's connection on which the last batch was found to be the source's
  std::optional<protocol::RecordBatchHeader> last_batch;
  bool is_caught_up = false;
  // Copying waits while the followers are more than two strides behind.
  Offset awaited_offset{0};
  Offset stride_offset{0};
  size_t stride_bytes = 0;

  // Otherwise: when the Copier looks at the source again.
  int64_t due_ms = 0;
  int32_t failures = 0;

  int64_t led_since_ms = 0;
  int64_t complete_ms = never;  // when it last had all of the source's records, unless it `is_caught_up`
  // Until then, this log has missed no tombstone that the source has removed since. Null if not yet known.
  std::optional<int64_t> tombstones_safe_ms;
  bool started_empty = false;  // and has not caught up since

  std::string reason;  // why it makes no progress; empty if it does
  int64_t trouble_since_ms = 0;
  bool is_failed = false;              // waiting will not help
  Offset recovery_offset = no_offset;  // if failed: discarding the records from here on would

  Offset mirrored_end = no_offset;  // once stopped
};

}  // namespace moldau::mirrors
