// PointKeeper: the coordinator's view of this cluster's history in the store. It writes the points, and is the only one
// who deletes what they refer to. Owned by Backup and used on shard 0, one call at a time.
#pragma once

#include "tiers/backup/round.h"
#include "tiers/bucket/inventory.h"

namespace moldau::tiers {

class PointKeeper {
 public:
  PointKeeper(Context& context, MetadataTopic& metadata, Ownership& ownership)
      : context_(context), metadata_(metadata), ownership_(ownership) {}

  // Lists the points, and loads the newest if another broker has written it. Call before the other functions.
  [[nodiscard]] runtime::task<log_result<>> refresh();
  // Lists the objects: finds those that the store has lost, and those that nothing refers to. Also downloads the
  // tables, and, if it is due, the next few packs.
  [[nodiscard]] runtime::task<log_result<>> audit();
  [[nodiscard]] bool is_audit_due() const { return context_.now_us() >= next_audit_us_; }
  // Call when this broker stops being the coordinator.
  void forget() { state_ = {}; }

  // Its sequence is 0 if there is none.
  [[nodiscard]] const LoadedPoint& newest() const { return state_.newest; }
  // -1 if there is no complete point.
  [[nodiscard]] int64_t complete_point_ms() const;
  [[nodiscard]] PointName next_name() const;
  // The packs and segments of the newest point that the last audit has missed.
  [[nodiscard]] const std::set<Uuid>& missing() const { return state_.missing; }
  [[nodiscard]] bool needs(const RemoteSegment& segment) const;

  // With `is_purge`, the new point keeps no earlier one.
  [[nodiscard]] runtime::task<log_result<>> write(PointName name, RoundOutput round, bool is_purge);
  // Deletes the points that the newest one does not keep, and then the objects that only they needed.
  [[nodiscard]] runtime::task<log_result<>> collect(bool is_purge);

 private:
  struct State {
    LoadedPoint newest;
    std::vector<PointName> listed;  // of all histories
    bool has_tables = false;        // otherwise the next point starts with a whole table
    int64_t highest_sequence = 0;   // of any object
    std::set<Uuid> missing;
    std::vector<std::pair<Uuid, Uuid>> unknown;  // objects by history and id
    metadata::MetadataImagePtr stored_image;     // the snapshot of the newest point has its contents
  };

  runtime::task<log_result<>> load(std::vector<PointName> own);
  runtime::task<log_result<>> audit_segments();
  runtime::task<log_result<>> audit_contents();
  void note_unknown_past();
  runtime::task<log_result<ObjectRef>> put(int64_t sequence, Bytes object);
  runtime::task<log_result<ObjectRef>> write_metadata(int64_t sequence, metadata::MetadataImagePtr image);
  [[nodiscard]] bool is_ahead_of(const RoundOutput& round) const;
  [[nodiscard]] std::vector<KeptPoint> kept_after(const RoundOutput& round) const;
  runtime::task<log_result<>> remove_unused_segments(PartitionId partition, const StoredPartition& stored);
  runtime::task<log_result<>> remove(std::string key);
  runtime::task<log_result<>> remove_all(std::vector<std::string> keys);

  Context& context_;
  MetadataTopic& metadata_;
  Ownership& ownership_;
  State state_;
  int64_t next_audit_us_ = 0;
  Uuid last_audited_pack_;
};

}  // namespace moldau::tiers
