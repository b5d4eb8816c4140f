// ModelLog is the reference model for the real log: a list of batches, with rules simple enough to verify by reading.
//
// Besides the current contents, it keeps the history of all untruncated batches, including those removed by retention
// or compaction. Producer state and transaction outcomes are derived from that history. It has no I/O, files or
// indexes.
#pragma once

#include <map>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <vector>

#include "protocol/record_batch.h"
#include "storage/log/log_types.h"

namespace moldau::storage::test {

struct ModelRecord {
  Offset offset;
  int64_t timestamp_ms = 0;
  std::optional<std::string> key;
  std::optional<std::string> value;
  friend bool operator==(const ModelRecord&, const ModelRecord&) = default;
};

struct ModelBatch {
  Offset base_offset;
  Offset last_offset;
  LeaderEpoch leader_epoch;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  int32_t base_sequence = -1;
  int32_t last_sequence = -1;
  bool is_transactional = false;
  bool is_control = false;
  int64_t max_timestamp_ms = 0;
  std::optional<int64_t> delete_horizon_ms;
  std::vector<ModelRecord> records;

  [[nodiscard]] Offset next_offset() const { return last_offset + 1; }
  // Meaningful only for a control batch that still has its marker.
  [[nodiscard]] bool is_commit() const { return is_control && !records.empty() && records[0].key->at(3) == '\1'; }
  friend bool operator==(const ModelBatch&, const ModelBatch&) = default;
};

// Decodes the complete batches in `bytes`. Reports CRC and ordering errors as gtest failures.
[[nodiscard]] std::vector<ModelBatch> decode_batches(ByteView bytes);
[[nodiscard]] std::string describe(const ModelBatch& batch);
void PrintTo(const ModelBatch& batch, std::ostream* to);  // for gtest

struct ModelProducer {
  ProducerEpoch epoch = no_producer_epoch;
  int32_t last_sequence = -1;                     // in the current producer epoch
  Offset last_data_offset = no_offset;            // in the current producer epoch
  Offset last_offset = no_offset;                 // including markers
  Offset transaction_first_offset = no_offset;    // the first offset of its open transaction
  std::vector<const ModelBatch*> recent_batches;  // the last five batches in this epoch
};

class ModelLog {
 public:
  using State = std::map<std::string, std::string>;

  std::vector<ModelBatch> batches;
  std::vector<ModelBatch> history;
  std::set<Offset> excluded_batches;  // base offsets of the batches excluded from producer state
  std::map<ProducerId, Offset>
      transactions_ended_below;  // transactions below this offset count as ended even without a marker
  Offset start_offset{0};
  Offset end_offset{0};
  Offset high_watermark{0};

  void append(ModelBatch batch);
  // Removes batches whose last offset is at or above `offset`.
  void truncate_to(Offset offset);
  // Removes the segments below `base`.
  void remove_below(Offset base);
  [[nodiscard]] std::map<ProducerId, ModelProducer> producers() const;
  // Adopts the batches found at startup. Batches that reappeared are added back to the history.
  void adopt_recovered(std::vector<ModelBatch> recovered);
  // These functions choose which of a producer's batches contribute to its state:
  // - exclude_removed_batches() excludes the batches at or after `from` that are no longer in the log.
  // - exclude_removed_markers() excludes the markers that are no longer in the log.
  // - include_batches_from() includes exactly the batches at or after `from`.
  void exclude_removed_batches(ProducerId id, Offset from = Offset(0));
  void exclude_removed_markers(ProducerId id);
  void include_batches_from(ProducerId id, Offset from);
  [[nodiscard]] Offset last_stable_offset() const;
  [[nodiscard]] bool is_aborted(const ModelBatch& batch) const;
  // The upper bound for reads at this isolation level.
  [[nodiscard]] Offset read_upper_bound(ReadIsolation isolation) const;
  // The batches that a consumer sees starting at `from`. For read_committed, excludes markers and aborted batches.
  [[nodiscard]] std::vector<ModelBatch> readable_batches(Offset from, ReadIsolation isolation) const;
  [[nodiscard]] std::optional<OffsetLookupResult> offset_for_timestamp(int64_t timestamp_ms) const;
  // The last committed value of each key. A tombstone removes the key.
  [[nodiscard]] State committed_state() const;

 private:
  [[nodiscard]] bool is_removed(const ModelBatch& batch) const;
  [[nodiscard]] bool opens_transaction(const ModelBatch& batch) const;
  // Returns the marker that ends the batch's transaction, or null if the transaction is still open.
  [[nodiscard]] const ModelBatch* marker_of(const ModelBatch& batch) const;
};

// --- compaction (model_cleaning_for_test.cc) ---

struct ModelCleaningRound {
  Offset first_dirty;
  Offset map_end;      // exclusive end of the offset map
  Offset rewrite_end;  // base offset of the first segment that is not rewritten
  Offset upper_bound;  // the last batch before this offset is kept, even if empty
  int64_t now_ms = 0;
  int64_t delete_retention_ms = 0;
  std::set<ProducerId> known_producers;
};

// The compaction result for each batch below `rewrite_end`, by base offset. Null if the batch is removed.
using CleanedBatches = std::map<Offset, std::optional<ModelBatch>>;
[[nodiscard]] CleanedBatches clean_model_log(const ModelLog& log, const ModelCleaningRound& round);

}  // namespace moldau::storage::test
