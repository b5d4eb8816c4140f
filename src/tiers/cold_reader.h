// ColdReader: reads and searches the part of a log that is only in remote storage, through the BlockCache.
//
// Owned by TieredStorage and used on shard 0. Results and errors are as described in replicas/remote_tier.h: null means
// that a download is running.
#pragma once

#include "replicas/remote_tier.h"
#include "tiers/block_cache.h"
#include "tiers/metadata_topic.h"

namespace moldau::tiers {

using replicas::RemoteResult;

// The part of a replica's log that is only in remote storage.
struct ColdLog {
  std::string topic;
  PartitionId partition;
  History history;
  OffsetRange offsets;
};

struct AbortedSearch {
  OffsetRange range;  // find the aborted transactions that overlap this
  std::vector<storage::AbortedTransaction> found;
  bool is_complete = false;  // otherwise, more may be in the local segments
};

class ColdReader {
 public:
  ColdReader(Context& context, MetadataTopic& metadata, BlockCache& cache)
      : context_(context), metadata_(metadata), cache_(cache) {}

  struct Records {
    storage::ReadInfo range;  // only the file and its range are set
    AbortedSearch aborted{.is_complete = true};
    bool is_past_last_batch = false;  // there are no remote records at or after the offset
  };
  // Reads from one block, below `limit`.
  runtime::task<RemoteResult<Records>> read(const ColdLog& log, Offset offset, Offset limit,
                                            replicas::RemoteReadOptions options);
  [[nodiscard]] RemoteResult<AbortedSearch> find_aborted(const ColdLog& log, OffsetRange range);
  // The first record with at least this timestamp. The offset is -1 if there is none.
  runtime::task<RemoteResult<storage::OffsetLookupResult>> find_timestamp(const ColdLog& log, int64_t timestamp_ms);
  // -1 if there are no records.
  [[nodiscard]] log_result<int64_t> max_timestamp_ms(const ColdLog& log);

 private:
  // A block that a reader is in.
  struct Place {
    Span span;
    SegmentMapPtr map;
    size_t index = 0;
    BlockPtr block;
  };

  [[nodiscard]] log_result<Span> span_at(const ColdLog& log, Offset offset);
  [[nodiscard]] log_result<std::vector<Span>> all_spans(const ColdLog& log);
  [[nodiscard]] storage::Error missing_error(const ColdLog& log, Offset offset);
  // Null if the block has no batch that ends after `offset`.
  runtime::task<log_result<std::optional<storage::ReadInfo>>> find_batches(const Place& place, OffsetRange range,
                                                                           replicas::RemoteReadOptions options);
  void read_ahead(const ColdLog& log, const Place& current);

  Context& context_;
  MetadataTopic& metadata_;
  BlockCache& cache_;
};

}  // namespace moldau::tiers
