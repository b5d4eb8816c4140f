// The state of one transactional id, and its state transitions (KIP-98, KIP-360, KIP-890).
//
// A transition is a pure function. It returns either the next state, which takes effect once its record is committed,
// or the error for the client. The coordinator starts no other transition while a record or markers are being written,
// so only complete_transaction() starts from a prepared state.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "protocol/error_code.h"

namespace moldau::transactions {

using protocol::ErrorCode;

// The numeric values are stored in __transaction_state.
enum class TransactionState : int8_t {
  empty = 0,
  ongoing = 1,
  prepare_commit = 2,  // the outcome is decided, and the markers are being written
  prepare_abort = 3,
  complete_commit = 4,
  complete_abort = 5,
};
// The name used in responses, such as "PrepareCommit".
[[nodiscard]] std::string_view name_of(TransactionState state);

struct TopicPartition {
  std::string topic;
  int32_t partition = 0;
  friend auto operator<=>(const TopicPartition&, const TopicPartition&) = default;
};
using Partitions = std::set<TopicPartition>;

struct ProducerIdAndEpoch {
  ProducerId id = no_producer_id;
  ProducerEpoch epoch = no_producer_epoch;
  friend bool operator==(const ProducerIdAndEpoch&, const ProducerIdAndEpoch&) = default;
};

// Starting with this transaction.version, the producer epoch is bumped after every transaction, which fences late
// requests, and partition leaders add partitions implicitly (KIP-890).
inline constexpr int8_t version_with_epoch_bump = 2;

struct Transaction {
  ProducerIdAndEpoch producer;
  ProducerId previous_producer_id = no_producer_id;       // the client's producer id before epoch exhaustion
  ProducerId next_producer_id = no_producer_id;           // on epoch exhaustion, the producer id after this transaction
  ProducerEpoch last_producer_epoch = no_producer_epoch;  // the client's previous epoch; not persisted
  int32_t timeout_ms = 0;
  TransactionState state = TransactionState::empty;
  Partitions partitions;
  int64_t start_ms = -1;  // -1 if no transaction has started
  int64_t updated_ms = -1;
  int8_t version = 0;  // the client's transaction.version
  // A power loss may have taken later states, so that partitions already know the next epochs. Not persisted.
  bool may_be_outdated = false;

  [[nodiscard]] bool is_prepared() const {
    return state == TransactionState::prepare_commit || state == TransactionState::prepare_abort;
  }
  // Whether the next epoch bump must rotate the producer id instead. The highest epoch is reserved for fencing.
  [[nodiscard]] bool is_epoch_exhausted() const;
  // Whether InitProducerId must rotate the producer id. With a reused epoch, new records would count as duplicates, or
  // join a forgotten transaction.
  [[nodiscard]] bool needs_new_producer_id() const { return may_be_outdated || is_epoch_exhausted(); }
  friend bool operator==(const Transaction&, const Transaction&) = default;
};

using Transition = result<Transaction, ErrorCode>;

struct InitProducerParams {
  int32_t timeout_ms = 0;
  std::optional<ProducerIdAndEpoch>
      expected;  // the current id and epoch of a client recovering from an error (KIP-360)
};
// Handles InitProducerId when no transaction is ongoing. `new_producer_id` is used if `current` needs one. A new
// transactional id starts from a Transaction with `new_producer_id` and no epoch.
[[nodiscard]] Transition init_producer(const Transaction& current, const InitProducerParams& request,
                                       ProducerId new_producer_id, int64_t now_ms);

// Returns NONE if `producer` is the transactional id's current producer, INVALID_PRODUCER_ID_MAPPING for a different
// producer id, and PRODUCER_FENCED for a different epoch.
[[nodiscard]] ErrorCode check_producer(const Transaction& current, const ProducerIdAndEpoch& producer);

// Handles AddPartitionsToTxn, beginning a transaction if none is ongoing.
[[nodiscard]] Transition add_partitions(const Transaction& current, const Partitions& added, int8_t version,
                                        int64_t now_ms);

struct EndTxnParams {
  ProducerIdAndEpoch producer;
  bool is_commit = false;
  int8_t version = 0;
};
// Handles EndTxn. Returns null for a retry of a request that already ended the transaction with the same outcome.
[[nodiscard]] result<std::optional<Transaction>, ErrorCode> end_transaction(const Transaction& current,
                                                                            const EndTxnParams& request,
                                                                            ProducerId new_producer_id, int64_t now_ms);

// Aborts an ongoing transaction and fences its producer with an epoch bump, on timeout or when another producer takes
// over.
[[nodiscard]] Transaction abort_and_fence(const Transaction& current, int8_t version, int64_t now_ms);

// Completes a prepared transaction once all markers are written.
[[nodiscard]] Transaction complete_transaction(const Transaction& current, int64_t now_ms);

}  // namespace moldau::transactions
