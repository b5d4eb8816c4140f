// What share groups read of a partition's log.
#pragma once

#include <vector>

#include "replicas/partition.h"
#include "share/share_partition.h"

namespace moldau::coordinators {

// Stored states depend on it, so it must never change: see share::ReadRecord.
[[nodiscard]] uint64_t hash_of_key(ByteView key);

struct SharedLogPart {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::vector<share::ReadBatch> batches;  // none at the end of the log
  runtime::FilePtr file;
  Bytes bytes;  // of the batches, if their keys were needed
};
struct SharedLogQuestion {
  int64_t from = 0;  // offset
  uint64_t max_bytes = 0;
  int64_t max_records = INT64_MAX;  // about; a client may ask for megabytes, but want a few hundred records of them
  bool reads_committed = false;     // notes which batches belong to aborted transactions
  bool needs_keys = false;          // and the records of each batch, which costs decompressing them
};
// What this leaves out of the log from `from` to the end of the last batch, no member ever gets.
[[nodiscard]] runtime::task<SharedLogPart> read_shared_log(replicas::Partition& partition, SharedLogQuestion question);

// What a member gets: whole record batches, of which it may process the acquired records. Parts of files lie between
// the bytes of batches that were made for it.
struct SharedBatches {
  struct FileRange {
    size_t after_bytes = 0;  // of `made`
    runtime::FilePtr file;
    uint64_t position = 0;
    uint64_t size_bytes = 0;
  };
  Bytes made;
  std::vector<FileRange> ranges;

  [[nodiscard]] uint64_t range_bytes() const;
  [[nodiscard]] uint64_t size_bytes() const { return made.size() + range_bytes(); }
  // Adds the batches of `part` that have any of these records. One of which few records are acquired is made anew from
  // those, because it would else be sent once for each of its records.
  void add(const SharedLogPart& part, std::span<const share::AcquiredRange> acquired);
};

}  // namespace moldau::coordinators
