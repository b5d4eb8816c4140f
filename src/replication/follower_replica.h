// FollowerReplica: what a follower fetches next, and what it does with the leader's answer (KIP-101, KIP-320, KIP-595).
// No I/O, one thread.
//
// An object serves one leader epoch; make another when the epoch rises, and drop answers meant for the old one. The log
// belongs to the caller, who describes it at each call and does what the returned step says, before the next fetch.
// Keep one fetch in flight: its offset promises the leader that this replica holds everything below. Times are
// milliseconds of a monotonic clock. Kafka: AbstractFetcherThread. The rules and their reasons are in
// docs/internals/replication.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>

#include "base/ids.h"
#include "base/leader_epochs.h"
#include "protocol/error_code.h"

namespace moldau::replication {

// The follower's log.
struct LogView {
  Offset start;
  Offset end;
  Offset high_watermark;
  const LeaderEpochs& epochs;
};

// A partition in a Fetch request.
struct FetchPosition {
  LeaderEpoch leader_epoch;        // CurrentLeaderEpoch
  Offset offset;                   // the log end
  LeaderEpoch last_fetched_epoch;  // no_leader_epoch: the log has no records
  Offset log_start;
  friend bool operator==(const FetchPosition&, const FetchPosition&) = default;
};

// A partition in a Fetch response.
struct FetchAnswer {
  FetchPosition asked;  // what the request said
  protocol::ErrorCode error = protocol::ErrorCode::none;
  Offset high_watermark;
  Offset log_start;
  std::optional<EpochEnd> diverging_epoch;  // null if the response has epoch -1
  std::optional<Offset> first_batch;        // its base offset; null: no records
};

// The steps that a follower can take. After each of them it fetches again, unless the step says otherwise.

// Nothing: the answer belongs to an earlier position.
struct Ignore {};
// Write the records, if there are any. Then set the high watermark, and raise the log start to the leader's.
struct Append {
  // First remove everything and go on here, where the first batch begins: the leader's log starts inside of that batch.
  std::optional<Offset> truncate_fully_at;
  Offset leader_high_watermark;
  Offset leader_log_start;
  // The follower's high watermark once `log` has the records. It never falls, although a new leader may know less.
  [[nodiscard]] Offset high_watermark(const LogView& log) const {
    return std::max(log.high_watermark, std::min(leader_high_watermark, log.end));
  }
};
// Remove all records and epochs from `to` on. Do so even if `to` is the log end: it removes an epoch that this broker
// led without writing a record.
struct Truncate {
  Offset to;
  int64_t committed_lost = 0;  // records below the high watermark; above 0 only after an unclean election
};
// Remove everything and go on at `at`: the leader has already deleted what would come next.
struct TruncateFully {
  Offset at;
};
// The log ends outside of the leader's. Ask it for its log start and log end (ListOffsets), and pass them to
// on_leader_offsets(). If that fails, back_off().
struct AskForOffsets {};
// Fetch again at `until_ms`. offset_moved_to_tiered_storage deserves an error in the log: this replica cannot get on
// without the topic's remote segments.
struct BackOff {
  int64_t until_ms = 0;
  protocol::ErrorCode reason = protocol::ErrorCode::none;
};
// Stop fetching: the leader has a newer epoch, and the metadata will tell which.
struct AwaitMetadata {};

using Step = std::variant<Ignore, Append, Truncate, TruncateFully, AskForOffsets, BackOff, AwaitMetadata>;

struct FollowerOptions {
  int64_t max_backoff_ms = 1000;  // replica.fetch.backoff.ms; the first pauses are shorter
};

class FollowerReplica {
 public:
  FollowerReplica(FollowerOptions options, LeaderEpoch leader_epoch) : options_(options), leader_epoch_(leader_epoch) {}

  [[nodiscard]] LeaderEpoch leader_epoch() const { return leader_epoch_; }
  [[nodiscard]] FetchPosition next_fetch(const LogView& log) const;
  [[nodiscard]] Step on_answer(const FetchAnswer& answer, const LogView& log, int64_t now_ms);
  // The leader's log start and log end, as ListOffsets gives them to a replica. Truncate, TruncateFully or BackOff.
  [[nodiscard]] Step on_leader_offsets(Offset leader_start, Offset leader_end, const LogView& log, int64_t now_ms);
  // When to fetch again after an error, also of the connection or of the follower's own log. The pauses grow until a
  // fetch succeeds.
  [[nodiscard]] BackOff back_off(protocol::ErrorCode reason, int64_t now_ms);

 private:
  FollowerOptions options_;
  LeaderEpoch leader_epoch_;
  int32_t failures_ = 0;  // since the last success
};

// Where to truncate a log that does not continue the leader's. `diverging` is where the leader's largest epoch ends
// that is not above the follower's last one.
[[nodiscard]] Offset truncation_offset(const EpochEnd& diverging, const LogView& log);

}  // namespace moldau::replication
