// ProducerEntry is a partition's state for one producer. ProducerAppend is the pending update that one append makes to
// that state.
//
// An entry holds the last five batches (so that a duplicate is detected and acknowledged with its original offsets),
// the producer epoch, the coordinator epoch of the last marker, and the open transaction. This file has only data and
// validation rules (KIP-98, KIP-360, KIP-890); ProducerState owns the entries. Kafka: ProducerStateEntry,
// ProducerAppendInfo.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "storage/error.h"

namespace moldau::storage {

inline constexpr int32_t no_sequence = -1;

// Sequence numbers run from 0 to 2^31-1, then wrap around to 0.
[[nodiscard]] int32_t increment_sequence(int32_t sequence, int32_t count);
[[nodiscard]] int32_t decrement_sequence(int32_t sequence, int32_t count);

struct BatchMetadata {
  int32_t last_sequence = no_sequence;
  int32_t offset_delta = 0;  // last offset minus first offset
  Offset last_offset = no_offset;
  int64_t timestamp_ms = -1;

  [[nodiscard]] int32_t first_sequence() const { return decrement_sequence(last_sequence, offset_delta); }
  [[nodiscard]] Offset first_offset() const { return last_offset - offset_delta; }
  friend bool operator==(const BatchMetadata&, const BatchMetadata&) = default;
};

struct ProducerEntry {
  // Matches the limit on max.in.flight.requests.per.connection for idempotent producers.
  static constexpr size_t max_cached_batches = 5;

  ProducerEpoch epoch = no_producer_epoch;
  int32_t coordinator_epoch = -1;
  int64_t last_timestamp_ms = -1;
  int64_t last_seen_ms = -1;                    // last append time (record timestamps may be older); not persisted
  Offset transaction_first_offset = no_offset;  // no_offset: no open transaction
  uint8_t batch_count = 0;
  bool was_reloaded = false;                                // earlier batches were reloaded from the log; not persisted
  std::array<BatchMetadata, max_cached_batches> batches{};  // oldest first
  uint64_t insertion_order = 0;                             // assigned by ProducerState; orders snapshot entries

  [[nodiscard]] bool has_batches() const { return batch_count > 0; }
  [[nodiscard]] const BatchMetadata& last_batch() const { return batches[batch_count - 1U]; }
  [[nodiscard]] int32_t last_sequence() const { return has_batches() ? last_batch().last_sequence : no_sequence; }
  [[nodiscard]] Offset last_data_offset() const { return has_batches() ? last_batch().last_offset : no_offset; }
  [[nodiscard]] int32_t last_offset_delta() const { return has_batches() ? last_batch().offset_delta : 0; }

  // Changing the epoch clears the cached batches, because sequence numbers restart at 0.
  void set_epoch(ProducerEpoch new_epoch);
  void add_batch(const BatchMetadata& batch);
  [[nodiscard]] const BatchMetadata* find_duplicate(ProducerEpoch batch_epoch, int32_t first_sequence,
                                                    int32_t last_sequence) const;
};

using protocol::AppendOrigin;

struct EndTransactionMarker {
  bool is_commit = false;
  int32_t coordinator_epoch = 0;
};

struct CompletedTransaction {
  ProducerId producer_id;
  Offset first_offset;
  Offset last_offset;  // offset of the marker
  bool is_aborted = false;
};

// Verification state of a producer that is about to start a transaction on this partition (KIP-890).
struct VerificationState {
  uint64_t guard = 0;
  int64_t started_ms = 0;
  int32_t lowest_sequence = 0;
  ProducerEpoch epoch;
  bool supports_epoch_bump = false;  // a transaction.version 2 client
};

// The producer's entry as it will be once the batches of one append are in the log.
struct ProducerAppend {
  ProducerId producer_id;
  AppendOrigin origin = AppendOrigin::client;
  ProducerEntry current;  // before the append
  ProducerEntry updated;  // after the append, but caches only this append's batches
  std::optional<VerificationState> verification;
  bool accepts_gap = false;  // the producer's latest batches may have been lost in a failover
  std::vector<Offset> started_transactions;

  // Validates and applies one data batch. Fails with out_of_order_sequence_number, invalid_producer_epoch or
  // invalid_txn_state.
  [[nodiscard]] log_result<> append_data(ProducerEpoch epoch, int32_t first_sequence, int32_t last_sequence,
                                         int64_t max_timestamp_ms, Offset first_offset, Offset last_offset,
                                         bool is_transactional);
  // Applies a transaction marker. Returns the completed transaction, or null if none was open. Fails with
  // invalid_producer_epoch or transaction_coordinator_fenced. `transaction_version` is the transaction.version feature
  // level used by the coordinator, or negative if unknown.
  [[nodiscard]] log_result<std::optional<CompletedTransaction>> append_marker(EndTransactionMarker marker,
                                                                              ProducerEpoch epoch, Offset offset,
                                                                              int64_t timestamp_ms,
                                                                              int transaction_version);

 private:
  [[nodiscard]] log_result<> check_epoch(ProducerEpoch epoch, Offset offset, int transaction_version) const;
  [[nodiscard]] log_result<> check_sequence(ProducerEpoch epoch, int32_t first_sequence, Offset offset) const;
};

}  // namespace moldau::storage
