// LogState: what a log is made of: segments, leader epochs, producers, and how far all of it is durable.
//
// LogLoader builds it from the files of a partition's directory; then it belongs to the Log, which adds what only a
// running node has (high watermark, readers, background work). On the log's shard. Functions that take a Held change
// files or the map of segments: the caller holds the log's mutex.
#pragma once

#include <string>
#include <vector>

#include "base/assert.h"
#include "base/leader_epochs.h"
#include "runtime/signal.h"
#include "storage/durability.h"
#include "storage/log_types.h"
#include "storage/open_files.h"
#include "storage/producer_history.h"
#include "storage/segment_map.h"

namespace moldau::storage {

struct LogState {
  using Held = runtime::Mutex::Held;
  struct DeletedFile {
    int64_t due_ms = 0;
    std::string path;
  };

  explicit LogState(LogOptions with) : options(std::move(with)), producers(options, segments) {}
  LogState(const LogState&) = delete;

  [[nodiscard]] const std::string& directory() const { return options.directory; }
  [[nodiscard]] const LogConfig& config() const { return options.config; }
  [[nodiscard]] runtime::FileSystem& files() const { return options.environment->files(); }
  // For a file that no segment keeps open.
  [[nodiscard]] runtime::task<runtime::io_result<runtime::FilePtr>> open_file(std::string path,
                                                                              runtime::OpenMode mode) const {
    return options.open_files->open(std::move(path), mode);
  }
  [[nodiscard]] Segment& active() const {
    MOLDAU_ASSERT(!segments.empty());
    return *segments.rbegin()->second;
  }

  // A segment with no file yet.
  [[nodiscard]] SegmentPtr make_segment(Offset base_offset, bool has_transaction_index = false) const;
  // Takes segments out of the log. Their files are renamed to `.deleted`; the log removes them when their delay is
  // over.
  runtime::task<log_result<>> remove_segments(const Held& held, std::vector<SegmentPtr> removed);
  runtime::task<log_result<>> delete_snapshots_of(const Held& held, const std::vector<SegmentPtr>& removed);
  void note_deleted(const Segment& segment);

  // Writes leader-epoch-checkpoint if `epochs` has changed.
  runtime::task<log_result<>> write_epochs(const Held& held);
  // The same, but an error that may pass is none: the next append writes them, and a start drops what lies below the
  // log start.
  runtime::task<log_result<>> write_epochs_if_possible(const Held& held);

  // The manifest must go before a segment is removed, replaced or truncated, and is written again afterwards. It may be
  // missing or old, but never says anything that is no longer true; so it needs no flush.
  runtime::task<log_result<>> remove_manifest(const Held& held);
  runtime::task<> write_manifest(const Held& held);
  // Whether the manifest lacks aborted transactions that a start after a kill would not find again by itself.
  [[nodiscard]] bool has_unlisted_aborts() const { return active().facts().aborted != listed_aborted; }
  // `moldau.end` is believed only after a kill, so it needs no flush. If a write fails, it keeps an earlier offset. It
  // must go before the log is truncated.
  runtime::task<> write_end(const Held& held, Offset end);
  runtime::task<log_result<>> remove_end(const Held& held);
  // Of the epochs that have records, in a log that ends at `end`.
  [[nodiscard]] uint32_t epochs_crc(Offset end) const;

  // Notes damage, and logs `reason` unless it is the last one.
  void note_damage(LogDamage found, std::string reason);

  LogOptions options;
  SegmentMap segments;  // never empty once loaded
  LeaderEpochs epochs;
  bool epochs_changed = false;  // since the file was written
  ProducerHistory producers;
  Durability durability;
  Offset log_start{0};
  LogDamage damage;
  std::string damage_reason;
  AbortedDigest listed_aborted;  // of the active segment, in the manifest
  std::optional<CachedFile> end_file_handle;
  // The producers' state rests on the headers of these batches, which a start after a kill has read without checksums.
  Offset skimmed_from{0};
  Offset skimmed_end{0};
  std::vector<DeletedFile> deleted_files;  // in the order in which they are due
};

}  // namespace moldau::storage
