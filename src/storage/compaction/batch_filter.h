// BatchFilter: decides which records of a batch survive compaction. Implements the cleaning rules without I/O.
//
// A record is retained if it is the latest for its key and is not a tombstone past its delete horizon (KIP-534).
// Records past the end of the offset map are retained unchanged. A fully retained batch is copied verbatim. A partly
// retained batch is re-encoded with the same codec, offsets, base sequence and last offset. A batch with no retained
// records is dropped, except in two cases in which an empty batch is retained: the last batch of an active producer,
// which preserves the producer's sequence number, and the last batch of the cleaning round, which preserves the last
// offset.
//
// Pass batches in log order. Not thread-safe. Kafka's equivalents are Cleaner.cleanInto and MemoryRecords.filterTo.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "protocol/compression.h"
#include "protocol/legacy_batch.h"
#include "storage/compaction/cleaned_transactions.h"
#include "storage/compaction/offset_map.h"
#include "storage/compaction/raw_record.h"
#include "storage/error.h"

namespace moldau::storage {

// The last write of an active producer.
struct LastRecord {
  Offset last_data_offset = no_offset;  // no_offset if the producer wrote only transaction markers
  ProducerEpoch epoch = no_producer_epoch;
};
using LastRecords = std::map<ProducerId, LastRecord>;

// The recompression level for each codec; null means Kafka's default.
struct CompressionLevels {
  std::optional<int> gzip;
  std::optional<int> lz4;
  std::optional<int> zstd;
  [[nodiscard]] std::optional<int> for_codec(protocol::Codec codec) const;
};

// Limits on the decompressed size of a batch.
struct DecompressionLimits {
  int32_t max_record_bytes = INT32_MAX;    // max.decompressed.message.bytes
  size_t batch_memory_bytes = 256U << 20;  // MemoryPlan::max_batch_bytes; the whole batch is buffered
};

struct CleaningRules {
  int64_t now_ms = 0;               // start time of the cleaning round
  int64_t delete_retention_ms = 0;  // delete.retention.ms
  Offset upper_bound;               // end of the cleanable range; the last batch before it is retained, even if empty
  bool keeps_legacy_tombstones = true;  // for the current segment; batches before magic 2 have no delete horizon
  CompressionLevels levels;
  DecompressionLimits limits;
};

struct CleaningStats {
  uint64_t bytes_read = 0;
  uint64_t bytes_written = 0;
  uint64_t records_read = 0;
  uint64_t records_written = 0;
  uint64_t records_without_key = 0;  // dropped, because they are invalid in a compacted log

  CleaningStats& operator+=(const CleaningStats& other) {
    bytes_read += other.bytes_read;
    bytes_written += other.bytes_written;
    records_read += other.records_read;
    records_written += other.records_written;
    records_without_key += other.records_without_key;
    return *this;
  }
};

// The filter's output for a sequence of batches.
struct FilteredBatches {
  Bytes bytes;
  std::vector<protocol::RecordBatchHeader> headers;
  void clear() {
    bytes.clear();
    headers.clear();
  }
};

class BatchFilter {
 public:
  // All arguments must outlive the filter.
  BatchFilter(const CleaningRules& rules, const OffsetMap& map, const LastRecords& last_records,
              CleanedTransactions& transactions)
      : rules_(rules), map_(map), last_records_(last_records), transactions_(transactions) {}

  // Appends the retained part of a complete `batch` to `output`. Fails with corrupt_message if it cannot be parsed.
  [[nodiscard]] log_result<> filter(ByteView batch, FilteredBatches& output);
  [[nodiscard]] const CleaningStats& counts() const { return counts_; }

 private:
  struct BatchRetention {
    bool drops_records = false;  // drop all records of the batch, regardless of their keys
    bool retains_empty_batch = false;
    bool is_removable_marker = false;  // a marker with no remaining data; dropped after its delete horizon
  };
  [[nodiscard]] log_result<BatchRetention> check_batch_retention(const protocol::RecordBatchHeader& header,
                                                                 ByteView batch);
  [[nodiscard]] bool is_last_producer_batch(const protocol::RecordBatchHeader& header) const;
  [[nodiscard]] log_result<> parse_records(const protocol::RecordBatchHeader& header, ByteView batch);
  struct RecordInfo {
    Offset offset;
    const KeyHash* key;  // null if the record has no key
    bool has_value;
    bool keeps_tombstones;
  };
  [[nodiscard]] bool should_retain(const RecordInfo& record);
  [[nodiscard]] log_result<> filter_legacy(const protocol::RecordBatchHeader& header, ByteView batch,
                                           FilteredBatches& output);
  [[nodiscard]] std::optional<int64_t> new_delete_horizon_ms() const;
  void rewrite(const protocol::RecordBatchHeader& header, std::optional<int64_t> delete_horizon_ms,
               FilteredBatches& output);
  void retain_empty_batch(const protocol::RecordBatchHeader& header, FilteredBatches& output) const;

  const CleaningRules& rules_;
  const OffsetMap& map_;
  const LastRecords& last_records_;
  CleanedTransactions& transactions_;
  CleaningStats counts_;
  // Scratch space for the current batch, reused to avoid allocations.
  Bytes decompressed_;
  Bytes rewritten_;
  std::vector<RawRecord> records_;
  std::vector<KeyHash> keys_;  // one per record; unspecified for a record without a key
  std::vector<const RawRecord*> retained_;
};

// The marker type of a control batch; null if the batch is empty. Fails with corrupt_message if it cannot be parsed.
[[nodiscard]] log_result<std::optional<protocol::ControlRecordType>> control_type_of(ByteView batch);
// The uncompressed record bytes of a batch: a view into either `batch` or `decompressed`, which never shrinks.
[[nodiscard]] log_result<ByteView> uncompressed_records(const protocol::RecordBatchHeader& header, ByteView batch,
                                                        size_t memory_limit_bytes, Bytes& decompressed);
// Parses the first record in `rest`, the unparsed part of a batch's uncompressed records, and advances `rest` past that
// record. Fails with corrupt_message if the record is malformed, or was compressed and exceeds `max_record_bytes`.
[[nodiscard]] log_result<RawRecord> next_record(const protocol::RecordBatchHeader& header, ByteView& rest,
                                                int32_t max_record_bytes);
// The records of a batch with magic 0 or 1.
[[nodiscard]] log_result<protocol::LegacyBatch> legacy_records(const protocol::RecordBatchHeader& header,
                                                               ByteView batch, size_t memory_limit_bytes);
// A corrupt_message error that identifies the batch.
[[nodiscard]] Error corrupt_batch_error(const protocol::RecordBatchHeader& header, std::string_view reason);

}  // namespace moldau::storage
