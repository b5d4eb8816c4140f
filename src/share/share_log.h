// Log reads for share groups.
#pragma once

#include <vector>

#include "replicas/partition.h"
#include "share/partition/share_partition.h"

namespace moldau::share {

// Hashes a record key for key-ordered delivery. The hash is persisted in share-partition state, so this function must
// never change. See ReadRecord.
[[nodiscard]] uint64_t hash_of_key(ByteView key);

struct ShareLogSlice {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::vector<ReadBatch> batches;  // empty at the log end
  runtime::FilePtr file;
  Bytes bytes;  // the batch bytes, if needs_keys was set
};
struct ShareReadOptions {
  int64_t from = 0;  // the first offset to read
  uint64_t max_bytes = 0;
  // An approximate limit. A client may request megabytes but only a few hundred records.
  int64_t max_records = INT64_MAX;
  bool read_committed = false;  // mark the batches of aborted transactions as undeliverable
  bool needs_keys = false;      // also lists each batch's records, which requires decompression
};
// Reads batches starting at `options.from`. If the result omits an offset between there and the end of its last batch,
// that offset has no record to deliver.
[[nodiscard]] runtime::task<ShareLogSlice> read_share_log(replicas::Partition& partition, ShareReadOptions options);

// The record batches of a ShareFetch response. They may include records that the member has not acquired and must
// ignore. File ranges are interleaved with batches that were rebuilt for this member.
struct ShareFetchBatches {
  struct FileRange {
    size_t insert_position = 0;  // the position in `rebuilt` at which this range is inserted
    runtime::FilePtr file;
    uint64_t position = 0;
    uint64_t size_bytes = 0;
  };
  Bytes rebuilt;
  std::vector<FileRange> ranges;

  [[nodiscard]] uint64_t range_bytes() const;
  [[nodiscard]] uint64_t size_bytes() const { return rebuilt.size() + range_bytes(); }
  // Adds the batches of `slice` that contain acquired records. A batch with few acquired records is rebuilt from just
  // those records; otherwise the whole batch might be sent once per record.
  void add(const ShareLogSlice& slice, std::span<const AcquiredRange> acquired);
};

}  // namespace moldau::share
