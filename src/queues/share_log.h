// Log reads for share groups.
#pragma once

#include <vector>

#include "replicas/partition.h"
#include "share/share_partition.h"

namespace moldau::queues {

// This hash is persisted in share-partition state, so it must never change. See share::ReadRecord.
[[nodiscard]] uint64_t hash_of_key(ByteView key);

struct ShareLogSlice {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::vector<share::ReadBatch> batches;  // empty at the log end
  runtime::FilePtr file;
  Bytes bytes;  // the batch bytes, if needs_keys was set
};
struct ShareReadOptions {
  int64_t from = 0;  // offset
  uint64_t max_bytes = 0;
  int64_t max_records = INT64_MAX;  // approximate; a client may request megabytes but only a few hundred records
  bool reads_committed = false;     // marks the batches of aborted transactions
  bool needs_keys = false;          // also lists each batch's records, which requires decompression
};
// Any offset between `from` and the end of the last batch that the result omits is never delivered.
[[nodiscard]] runtime::task<ShareLogSlice> read_share_log(replicas::Partition& partition, ShareReadOptions options);

// The record batches sent to a member, which may process only the acquired records in them. File ranges are interleaved
// with batches that were rebuilt for this member.
struct ShareFetchBatches {
  struct FileRange {
    size_t after_bytes = 0;  // position in `rebuilt`
    runtime::FilePtr file;
    uint64_t position = 0;
    uint64_t size_bytes = 0;
  };
  Bytes rebuilt;
  std::vector<FileRange> ranges;

  [[nodiscard]] uint64_t range_bytes() const;
  [[nodiscard]] uint64_t size_bytes() const { return rebuilt.size() + range_bytes(); }
  // Adds the batches of `part` that contain acquired records. A batch with few acquired records is rebuilt from just
  // those; otherwise the whole batch might be sent once per record.
  void add(const ShareLogSlice& part, std::span<const share::AcquiredRange> acquired);
};

}  // namespace moldau::queues
