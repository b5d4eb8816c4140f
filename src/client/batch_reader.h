// BatchReader: reads a range of one partition as whole batches, exactly as its leader stores them, transaction markers
// and aborted records included. Use it from the shard that owns the Cluster.
#pragma once

#include "client/offsets.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/record_batch.h"

namespace moldau::client {

class BatchReader {
 public:
  struct Batch {
    protocol::RecordBatchHeader header;
    ByteView bytes;  // valid until the next call
  };

  // `end` must not exceed the high watermark.
  BatchReader(Cluster& cluster, TopicPartition partition, int64_t from, int64_t end)
      : cluster_(cluster), partition_(std::move(partition)), offset_(from), end_(end) {}

  // Null at the end. Does not verify checksums. Follows leader changes; fails with OFFSET_OUT_OF_RANGE if the records
  // have been deleted.
  task<client_result<std::optional<Batch>>> next();

 private:
  task<client_result<>> fetch();

  Cluster& cluster_;
  TopicPartition partition_;
  int64_t offset_;
  int64_t end_;
  DecodedResponse<protocol::FetchResponse> response_;
  protocol::BatchCursor cursor_{{}};
};

}  // namespace moldau::client
