// LogTiering: what tiered storage (KIP-405) does to a Log. It prepares uploads, deletes uploaded segments locally, and
// starts a log after remote segments. See docs/internals/tiered-storage.md.
//
// Call on the log's shard.
#pragma once

#include "storage/log/log.h"
#include "storage/log/tiering.h"

namespace moldau::storage {

class LogTiering {
 public:
  // Verifies a closed segment, and collects what an upload needs. Fails with corrupt_message if the segment is corrupt.
  static runtime::task<log_result<SegmentUpload>> prepare_upload(Log& log, SegmentPtr segment,
                                                                 const SegmentVerificationOptions& options);
  // The base offset of the first segment that local.retention.bytes and local.retention.ms retain. Rolls the active
  // segment if it has expired, so that it can be uploaded.
  static runtime::task<log_result<Offset>> find_local_retention_start(Log& log);
  // Deletes the segments within `uploaded` and leaves the log start offset unchanged. Does nothing if the log has been
  // truncated since, and now has other records there.
  static runtime::task<log_result<int>> delete_local_segments(Log& log, UploadedRange uploaded);
  // Deletes all records and continues the log after `prefix`. A crash leaves either that log or an empty one at the
  // prefix's log start offset. `leader_epoch` is as for truncate_to().
  static runtime::task<log_result<>> start_after(Log& log, const RemotePrefix& prefix,
                                                 std::optional<LeaderEpoch> leader_epoch = {});
  // The producer snapshot as of the segment boundary `offset`.
  static runtime::task<log_result<Bytes>> producers_at(const Log& log, Offset offset) {
    return log.state_.producers.snapshot_at(offset);
  }
  // Replaces the leader epochs below the local start offset, which were lost or corrupted, with those of `history`.
  static runtime::task<log_result<>> replace_remote_epochs(Log& log, LeaderEpochs history);

 private:
  static runtime::task<log_result<>> start_after(Log& log, const Log::LockGuard& lock, const RemotePrefix& prefix);
};

}  // namespace moldau::storage
