// FollowerReplica: decides what a follower fetches next and how it handles the leader's response (KIP-101, KIP-320,
// KIP-595). Single-threaded; performs no I/O.
//
// An instance serves one leader epoch; on an epoch bump, create a new instance and drop the responses from the old
// epoch. The caller owns the log, passes a LogView to each call, and performs the returned Step before the next fetch.
// Keep only one fetch in flight, because a fetch offset acknowledges all earlier records. Times are monotonic
// milliseconds. Corresponds to Kafka's AbstractFetcherThread. See docs/internals/replication.md for the rules and their
// rationale.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>

#include "base/ids.h"
#include "base/leader_epochs.h"
#include "protocol/error_code.h"

namespace moldau::replication {

// A read-only view of the follower's log offsets and leader epoch cache.
struct LogView {
  Offset start;
  Offset end;
  Offset high_watermark;
  const LeaderEpochs& epochs;
};

// A partition in a Fetch request.
struct FetchPosition {
  LeaderEpoch leader_epoch;        // the request's CurrentLeaderEpoch field
  Offset offset;                   // the fetch offset: the follower's log end offset
  LeaderEpoch last_fetched_epoch;  // no_leader_epoch if the log is empty
  Offset log_start;
  friend bool operator==(const FetchPosition&, const FetchPosition&) = default;
};

// A partition in a Fetch response.
struct FetchResult {
  FetchPosition position;  // the position sent in the request
  protocol::ErrorCode error = protocol::ErrorCode::none;
  Offset high_watermark;
  Offset log_start;
  std::optional<EpochEnd> diverging_epoch;   // null if the response has epoch -1
  std::optional<Offset> first_batch_offset;  // base offset of the first batch; null if there are no records
};

// The steps that a follower can take in response to a fetch. The follower fetches again after each step, unless noted
// otherwise.

// Do nothing: the response is for a stale fetch position.
struct Ignore {};
// Append the records, if any. Then update the high watermark, and advance the log start offset to the leader's.
struct Append {
  // If set, first truncate fully and restart at this base offset: the leader's log start offset is inside the first
  // batch.
  std::optional<Offset> truncate_fully_at;
  Offset leader_high_watermark;
  Offset leader_log_start;
  // The follower's high watermark after the append. It never decreases, even if a new leader reports a lower high
  // watermark.
  [[nodiscard]] Offset high_watermark(const LogView& log) const {
    return std::max(log.high_watermark, std::min(leader_high_watermark, log.end));
  }
};
// Remove all records and epochs at or above `to`. This is needed even if `to` is the log end offset, to remove an epoch
// in which this broker was leader but wrote no records.
struct Truncate {
  Offset to;
  int64_t lost_committed_records =
      0;  // records removed below the high watermark; nonzero only after an unclean election
};
// Truncate fully and restart at `start_offset`: the leader has already deleted the records that this follower needs
// next.
struct TruncateFully {
  Offset start_offset;
};
// The fetch offset is out of range. Request the leader's log start and end offsets (ListOffsets), and pass them to
// on_leader_offsets(). If the request fails, call back_off().
struct ListLeaderOffsets {};
// The leader has the records that this follower needs next only in remote storage (KIP-405). Truncate fully, and
// continue after a remote segment. Call back_off() until its leader epochs and producer state have been downloaded.
struct StartAfterRemote {};
// Fetch again at `until_ms`.
struct BackOff {
  int64_t until_ms = 0;
  protocol::ErrorCode reason = protocol::ErrorCode::none;
};
// Stop fetching until a metadata update delivers the newer leader epoch.
struct AwaitMetadata {};

using Step =
    std::variant<Ignore, Append, Truncate, TruncateFully, ListLeaderOffsets, StartAfterRemote, BackOff, AwaitMetadata>;

struct FollowerOptions {
  int64_t max_backoff_ms = 1000;  // replica.fetch.backoff.ms; caps the exponential backoff
};

class FollowerReplica {
 public:
  FollowerReplica(FollowerOptions options, LeaderEpoch leader_epoch) : options_(options), leader_epoch_(leader_epoch) {}

  [[nodiscard]] LeaderEpoch leader_epoch() const { return leader_epoch_; }
  [[nodiscard]] FetchPosition next_fetch(const LogView& log) const;
  [[nodiscard]] Step on_response(const FetchResult& response, const LogView& log, int64_t now_ms);
  // Handles the leader's log start and end offsets from a replica ListOffsets request. Returns Truncate, TruncateFully
  // or BackOff.
  [[nodiscard]] Step on_leader_offsets(Offset leader_start, Offset leader_end, const LogView& log, int64_t now_ms);
  // Returns when to retry after an error, including connection and local log errors. The backoff grows exponentially
  // until a fetch succeeds.
  [[nodiscard]] BackOff back_off(protocol::ErrorCode reason, int64_t now_ms);

 private:
  FollowerOptions options_;
  LeaderEpoch leader_epoch_;
  int32_t consecutive_failures_ = 0;  // consecutive failures since the last successful fetch
};

// The offset to which a diverged log must be truncated. `diverging` is the leader's largest epoch that is not above the
// follower's last fetched epoch, with its end offset. Truncating to the high watermark instead could lose committed
// records, because a follower's high watermark lags the leader's (KIP-101).
[[nodiscard]] Offset truncation_offset(const EpochEnd& diverging, const LogView& log);

}  // namespace moldau::replication
