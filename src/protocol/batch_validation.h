// Validates a produced batch on the partition leader, and sets the header fields that the leader assigns before the
// append. The result depends only on the batch, the topic config and the clock. The storage layer performs the checks
// that depend on log state (sequence numbers, producer epochs, transaction verification).
//
// The error codes match Kafka's (LogValidator and ProduceRequest in 4.4), except where Kafka unintentionally returns
// UNKNOWN_SERVER_ERROR. In those cases Moldau returns a specific error code; see docs/internals/record-batch.md.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "protocol/compression.h"
#include "protocol/error_code.h"
#include "protocol/record_batch.h"

namespace moldau::protocol {

// An error in one record, as in a ProduceResponse.
struct RecordError {
  int32_t batch_index = 0;  // index of the record in its batch
  std::string message;
  friend bool operator==(const RecordError&, const RecordError&) = default;
};

struct BatchRejection {
  ErrorCode code = ErrorCode::none;
  std::string message;  // if a limit was exceeded, includes the limit and its config key
  std::vector<RecordError> record_errors;
};

// An additional check on a batch that validate_batch() has accepted and prepared. It may run on any thread.
using RecordsCheck = std::function<result<void, BatchRejection>(ByteView batch)>;

// The origin of an append, which determines the validation rules.
enum class AppendOrigin : uint8_t {
  client,       // must have base offset 0, a consistent record count, and no control records
  coordinator,  // a coordinator of this node: no sequence checks
  raft_leader,  // the metadata log: offsets and epochs are already set
  replication,  // follower replication or log recovery: these batches bypass validation
};

struct ValidationSettings {
  int32_t max_message_bytes = 1048588;
  int32_t max_decompressed_message_bytes = 2147483639;  // per record in a compressed batch
  // The memory limit for processing one batch. It bounds the codec's buffer, and the decompressed size of a batch that
  // is recompressed now or compacted later. See MemoryPlan.
  size_t batch_memory_bytes = 256 << 20;
  TimestampType timestamp_type = TimestampType::create_time;
  int64_t timestamp_before_max_ms = std::numeric_limits<int64_t>::max();
  int64_t timestamp_after_max_ms = 3'600'000;
  bool is_compacted = false;
  std::optional<Codec> codec = std::nullopt;  // null: keep the producer's codec
  std::optional<int> codec_level = std::nullopt;
};

struct ValidatedBatch {
  RecordBatchHeader header;  // with the assigned offset, leader epoch and timestamps
  // The batch after conversion to the topic's codec. If set, do not use the original bytes.
  std::optional<Bytes> rewritten;
};

// Checks that a partition's records in a Produce request are exactly one v2 batch, with a codec that the request
// version allows, and returns that batch. As in Kafka, a truncated second batch is ignored.
[[nodiscard]] result<ByteView, BatchRejection> extract_single_batch(ByteView records, int16_t produce_version);

// Validates one complete v2 batch and prepares it for the log in place, by setting its base offset (to `first_offset`),
// leader epoch and timestamps. `now_ms` is the wall clock time of the append. Fails with CORRUPT_MESSAGE,
// INVALID_RECORD, INVALID_TIMESTAMP or MESSAGE_TOO_LARGE.
[[nodiscard]] result<ValidatedBatch, BatchRejection> validate_batch(MutableByteView batch, AppendOrigin origin,
                                                                    const ValidationSettings& settings,
                                                                    Offset first_offset, LeaderEpoch epoch,
                                                                    int64_t now_ms);

// Like validate_batch, but only for batches that can be validated in a fraction of a millisecond. Returns null, leaving
// the batch unchanged, if there is too much data to scan, compress or decompress. The caller must then run
// validate_batch on a worker thread, so that the shard does not stall.
[[nodiscard]] std::optional<result<ValidatedBatch, BatchRejection>> validate_small_batch(
    MutableByteView batch, AppendOrigin origin, const ValidationSettings& settings, Offset first_offset,
    LeaderEpoch epoch, int64_t now_ms);

}  // namespace moldau::protocol
