// RemoteLog: the remote segments of one partition, and which of them hold the records of a given replica. Pure.
// Kafka: RemoteLogMetadataCache.
//
// Segments of different leaders overlap, and some belong to a history that an unclean leader election has truncated.
// Every lookup therefore takes the replica's History. A partition can have years of segments, so what periodic work
// needs is indexed, or remembered until the next change.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "tiers/catalog/metadata_records.h"

namespace moldau::tiers {

// Offsets of a replica's log that one copied segment holds.
struct Span {
  RemoteSegmentPtr segment;
  Offset from;
  Offset to;  // exclusive

  // Whether all of the rest of the segment belongs to the replica's history.
  [[nodiscard]] bool reaches_segment_end() const { return to == segment->end_offset; }
  // The span's share of the segment's size, without the offsets from `end` on.
  [[nodiscard]] uint64_t size_below(Offset end) const;
};

struct OffsetRange {
  Offset from;
  Offset to;  // exclusive
  friend bool operator==(const OffsetRange&, const OffsetRange&) = default;
};

class RemoteLog {
 public:
  struct Entry {
    RemoteSegmentPtr segment;
    SegmentState state = SegmentState::copy_started;
    Offset record_offset;            // replaying the metadata partition from here yields this entry
    Offset repeated_at = no_offset;  // of a repeated announcement whose state has not followed yet
    bool is_missing = false;         // see mark_missing()

    [[nodiscard]] bool is_readable() const { return state == SegmentState::copied && !is_missing; }
  };

  // Replay. Repeated records, and changes to unknown segments or to an earlier state, do not alter any state.
  void add(RemoteSegment segment, Offset record_offset);
  void change_state(const Uuid& segment_id, SegmentState state);
  // Stops counting a copied segment whose objects are gone or corrupt, so that it is uploaded again. Not recorded
  // anywhere.
  void mark_missing(const Uuid& segment_id);
  void unmark_missing();

  [[nodiscard]] const std::string& topic() const { return topic_; }
  // All segments that are not deleted, by id.
  [[nodiscard]] const std::map<Uuid, Entry>& entries() const { return entries_; }
  // The ids of those that are not readable.
  [[nodiscard]] const std::set<Uuid>& unreadable() const { return unreadable_; }
  [[nodiscard]] const std::set<std::pair<Offset, Uuid>>& by_record_offset() const { return by_record_offset_; }
  // Of the segments in the state `copied`.
  [[nodiscard]] uint64_t copied_count() const { return copied_count_; }
  [[nodiscard]] uint64_t copied_bytes() const { return copied_bytes_; }
  // The highest end offset of a copied segment whose deletion has started.
  [[nodiscard]] Offset deleted_end() const { return deleted_end_; }
  // Increases with every change.
  [[nodiscard]] uint64_t version() const { return version_; }

  // The span from `offset` that reaches furthest; null if no segment holds `offset` in `history`.
  [[nodiscard]] std::optional<Span> find(Offset offset, const History& history) const;
  // The spans that cover `range`, in order. They are consecutive except at gaps. The last one may end after the range.
  [[nodiscard]] std::vector<Span> spans(OffsetRange range, const History& history) const;
  [[nodiscard]] std::optional<Span> first_span(OffsetRange range, const History& history) const;
  // The sum of size_below() over spans().
  [[nodiscard]] uint64_t size_bytes(OffsetRange range, const History& history) const;
  // The parts of `range` that no segment holds.
  [[nodiscard]] std::vector<OffsetRange> gaps(OffsetRange range, const History& history) const;
  // Consecutive spans from `from` whose segments belong to `history` entirely. Only these make local segments
  // dispensable, because a new replica can only start at the end of such a segment.
  [[nodiscard]] std::vector<Span> whole_spans(Offset from, const History& history) const;
  // The readable segments that end at or after `offset`, by end offset, in any history.
  [[nodiscard]] std::vector<RemoteSegmentPtr> ending_from(Offset offset) const;

  // The readable segments whose base offset is not in `range`, in any history.
  [[nodiscard]] std::vector<RemoteSegmentPtr> beginning_outside(OffsetRange range) const;

  // Infers the leader epochs of `range` from the segments, for a replica that has lost them. Works backward from
  // `last_epoch`, an upper bound for the range, and prefers the newest history.
  [[nodiscard]] LeaderEpochs infer_epochs(OffsetRange range, LeaderEpoch last_epoch) const;

 private:
  struct Ordered {
    RemoteSegmentPtr segment;
    Offset max_end;  // of this and all earlier segments
  };
  struct Coverage {
    OffsetRange range;
    History history;
    std::vector<OffsetRange> gaps;
    uint64_t size_bytes = 0;
  };
  // Applies `change` to the entry, and updates the indexes.
  template <class Change>
  void update(Entry& entry, Change change);
  void set_readable(const RemoteSegmentPtr& segment, bool is_readable);
  [[nodiscard]] std::vector<RemoteSegmentPtr> containing(Offset offset) const;
  [[nodiscard]] const Coverage& coverage(OffsetRange range, const History& history) const;

  std::string topic_;
  std::map<Uuid, Entry> entries_;
  std::deque<Ordered> ordered_;  // the readable segments, by base offset and id
  std::set<Uuid> unreadable_;
  std::set<std::pair<Offset, Uuid>> by_record_offset_;
  uint64_t copied_count_ = 0;
  uint64_t copied_bytes_ = 0;
  Offset deleted_end_{0};
  uint64_t version_ = 0;
  mutable std::optional<Coverage> coverage_;  // the last one that was asked for
};

}  // namespace moldau::tiers
