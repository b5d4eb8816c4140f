// The leader's checks on a produced batch, and the header fields that it sets before the append. A pure function of the
// bytes, the topic's configuration and the clock. Storage checks whatever depends on the log's state (sequences,
// epochs, transaction verification).
//
// Gives the same error codes as Kafka (LogValidator and ProduceRequest of 4.4), except where Kafka returns
// UNKNOWN_SERVER_ERROR by accident. There it returns the proper code; see docs/internals/record-batch.md.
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
  std::string message;  // names the limit and the setting that defines it
  std::vector<RecordError> record_errors;
};

// An additional check on a batch that validate_batch() has accepted and prepared. It may run on any thread.
using RecordsCheck = std::function<result<void, BatchRejection>(ByteView batch)>;

// The origin of an append, which determines the validation rules.
enum class AppendOrigin : uint8_t {
  client,       // must have base offset 0, a consistent record count, and no control records
  coordinator,  // a coordinator of this node: no sequence checks
  raft_leader,  // the metadata log: offsets and epochs are already set
  replication,  // a follower or recovery: accepts every batch, so batch_validation never sees it
};

struct ValidationSettings {
  int32_t max_message_bytes = 1048588;
  int32_t max_decompressed_message_bytes = 2147483639;  // per record in a compressed batch
  // Limits the codec's buffer, and the decompressed size of a batch that is recompressed now or compacted later. See
  // MemoryPlan.
  size_t batch_memory_bytes = 256 << 20;
  TimestampType timestamp_type = TimestampType::create_time;
  int64_t timestamp_before_max_ms = std::numeric_limits<int64_t>::max();
  int64_t timestamp_after_max_ms = 3'600'000;
  bool is_compacted = false;
  std::optional<Codec> codec = std::nullopt;  // null: keep the producer's codec
  std::optional<int> codec_level = std::nullopt;
};

struct ValidatedBatch {
  RecordBatchHeader header;  // after all changes
  // The batch after conversion to the topic's codec. If set, do not use the original bytes.
  std::optional<Bytes> rewritten;
};

// Checks a partition's records in a Produce request: exactly one v2 batch, with a codec that the request version
// allows. Returns that batch and ignores a truncated one after it, as Kafka does.
[[nodiscard]] result<ByteView, BatchRejection> single_produced_batch(ByteView records, int16_t produce_version);

// Validates one complete v2 batch and prepares it for the log, in place: sets its base offset to `first_offset`, its
// leader epoch and its timestamps. `clock_ms` is the time of the append.
[[nodiscard]] result<ValidatedBatch, BatchRejection> validate_batch(MutableByteView batch, AppendOrigin origin,
                                                                    const ValidationSettings& settings,
                                                                    Offset first_offset, LeaderEpoch epoch,
                                                                    int64_t clock_ms);

// Like validate_batch, for batches that take a fraction of a millisecond. Returns null, with the batch unchanged, if it
// may take longer (much data to compress or decompress); then call validate_batch off the shard.
[[nodiscard]] std::optional<result<ValidatedBatch, BatchRejection>> validate_small_batch(
    MutableByteView batch, AppendOrigin origin, const ValidationSettings& settings, Offset first_offset,
    LeaderEpoch epoch, int64_t clock_ms);

}  // namespace moldau::protocol
