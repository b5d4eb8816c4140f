// The group coordinator for one partition of __consumer_offsets. It serves classic groups, consumer groups (KIP-848),
// share groups (KIP-932), streams groups (KIP-1071), and the offsets of all but share groups.
//
// The broker has one CoordinatorShard for each __consumer_offsets partition that it leads, on the partition's owning
// shard. The coordinator does no I/O and never reads the clock: the caller passes in the current time and gets back
// records to append and responses to send.
//
// - Load: call replay() for every record of the partition and replay_transaction_marker() for every control record, in
//   log order, then finish_loading(). Call begin_uncommitted() at the high watermark if records follow it. Requests get
//   COORDINATOR_LOAD_IN_PROGRESS until loading finishes.
// - Run: call step() for each request. Append the returned batches in order, each atomically. Report each one with
//   on_committed() when the high watermark has passed it, or with on_commit_timed_out() if it was written but not
//   replicated in time (on_committed() may follow later). If a batch cannot be written, call on_append_failed() and
//   discard all later batches, because they depend on it. These calls return the responses that were waiting for the
//   batch.
// - Timers: call tick() at next_deadline(), for session timeouts, rebalance timeouts and offset expiration.
// - Unload: call unload(). Pending and later requests get NOT_COORDINATOR.
//
// step() applies records before they are committed, so later requests build on them. Reads without require_stable see
// committed offsets only. Offsets and groups change only by replaying records, through the same code during loading and
// at run time. As in Kafka, members of classic groups exist only in memory until their assignment is persisted, and
// must rejoin if the coordinator restarts before that. Consumer groups persist every change.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "groups/coordinator_types.h"
#include "metadata/image.h"

namespace moldau::groups {

struct ShardState;

class CoordinatorShard {
 public:
  using Call = groups::Call;
  using Request = groups::Request;
  using Response = groups::Response;
  using Output = groups::Output;
  using Append = groups::Append;

  // `random` returns 64 random bits, used for member ids. `image` returns the latest metadata, which consumer groups
  // need for their assignments.
  CoordinatorShard(GroupConfig config, std::function<uint64_t()> random,
                   std::function<metadata::MetadataImagePtr()> image);
  ~CoordinatorShard();
  CoordinatorShard(CoordinatorShard&&) noexcept;
  CoordinatorShard& operator=(CoordinatorShard&&) noexcept;

  // Applies one record of the log, in log order. `producer_id` is the batch's producer id if the batch is
  // transactional, and -1 otherwise. Transactional offsets stay pending until the transaction marker is replayed.
  // Returns false if the record is invalid and was skipped.
  bool replay(ByteView key, std::optional<ByteView> value, int64_t producer_id = -1);
  // Applies a COMMIT or ABORT marker of this partition.
  void replay_transaction_marker(int64_t producer_id, bool committed);
  // Marks all records replayed after this call as uncommitted (above the high watermark). Returns the id to pass to
  // on_committed() when the high watermark has passed those records.
  AppendId begin_uncommitted();
  // Call this after the last record. All members get a full session timeout from now. May return appends, because
  // groups above group.max.size rebalance.
  Output finish_loading(int64_t now_ms);
  Output unload();

  Output step(const Call& call, const Request& request, int64_t now_ms);
  Output on_committed(AppendId id, int64_t now_ms);
  // Reports that neither this append nor any later one was written.
  Output on_append_failed(AppendId id, ErrorCode error, int64_t now_ms);
  Output on_commit_timed_out(AppendId id, int64_t now_ms);
  // Returns tombstones for the offsets of deleted topics.
  Output on_topics_deleted(std::span<const DeletedTopic> topics, int64_t now_ms);

  // Call right after loading if a power loss may have shortened the logs that the offsets point into. OffsetFetch gets
  // COORDINATOR_LOAD_IN_PROGRESS for a loaded offset until on_surviving_ends() has settled it, or `withheld_until_ms`.
  void suspect_offsets(int64_t withheld_until_ms);
  // The partitions with such an offset; all ends are INT64_MAX. Null while loading.
  [[nodiscard]] std::optional<SurvivingEnds> suspect_partitions() const;
  // Returns commits that move those offsets back to the ends, where they are beyond.
  Output on_surviving_ends(const SurvivingEnds& ends, int64_t now_ms);

  // Reports that the share coordinator has initialized the group's state for these partitions, as requested by an
  // InitializeShareState in the Output. Empty `partitions` means that initialization failed, and the next heartbeat
  // retries it.
  Output on_initialized(const std::string& group, const Partitions& partitions, int64_t now_ms);

  // When to call tick() next, on the caller's clock; null if there is no deadline.
  [[nodiscard]] std::optional<int64_t> next_deadline() const;
  Output tick(int64_t now_ms);

  // The range from `first` with as many groups as one event loop iteration should visit.
  [[nodiscard]] GroupRange slice_from(std::string first) const;
  // Only the first range has the figures that concern all groups.
  [[nodiscard]] GroupStats stats(const GroupRange& range = {}) const;
  void for_each_group(const std::function<void(const std::string& group, size_t members)>& visit,
                      const GroupRange& range = {}) const;
  // Visits every committed offset.
  void for_each_offset(const std::function<void(const std::string& group, const std::string& topic, int32_t partition,
                                                const CommittedOffset& offset)>& visit,
                       const GroupRange& range = {}) const;
  // The state that a restart would restore, as text in a fixed order, for comparison in tests and the simulator. Call
  // it only when no append is in flight. A rebalancing group appears without details, because its stored state is no
  // longer in memory.
  [[nodiscard]] std::string durable_state() const;

 private:
  std::unique_ptr<ShardState> state_;
};

}  // namespace moldau::groups
