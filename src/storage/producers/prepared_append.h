// A validated append: the batches as they will be written, and the resulting producer state updates.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "protocol/record_batch.h"
#include "storage/producers/producer_entry.h"

namespace moldau::storage {

struct PreparedAppend {
  PreparedAppend() = default;
  PreparedAppend(const PreparedAppend&) = delete;
  PreparedAppend& operator=(const PreparedAppend&) = delete;

  ByteView bytes;
  Bytes rewritten;  // backs `bytes` if the batch was re-encoded
  protocol::RecordBatchHeader single_header;
  std::vector<protocol::RecordBatchHeader> headers;
  std::span<const protocol::RecordBatchHeader> batches;  // a view of `single_header` or `headers`

  LeaderEpoch leader_epoch = no_leader_epoch;  // epoch of the appending leader, or of the leader being replicated
  Offset first_offset = no_offset;
  Offset last_offset = no_offset;
  int64_t max_timestamp_ms = -1;
  int64_t log_append_time_ms = -1;

  LeaderEpoch first_own_epoch = no_leader_epoch;  // see LeaderAppend
  bool accepts_gap_after_mirrored = false;

  // Set by producer state validation.
  std::vector<ProducerAppend> producers;
  std::vector<CompletedTransaction> completed_transactions;
  std::optional<BatchMetadata> duplicate_of;
};

// Returns the transaction marker in a control batch and stores its timestamp in `timestamp_ms`. Returns null if the
// batch is empty or its first record is not a commit or abort marker.
[[nodiscard]] std::optional<EndTransactionMarker> read_marker(ByteView batch, int64_t* timestamp_ms);

// Applies one batch to its producer's pending state. `bytes` is the encoded batch. Returns the transaction that the
// batch completes, if any.
[[nodiscard]] log_result<std::optional<CompletedTransaction>> apply_producer_batch(
    ProducerAppend& producer, const protocol::RecordBatchHeader& batch, ByteView bytes, int transaction_version);

}  // namespace moldau::storage
