// Encodes and decodes the records of __transaction_state, like Kafka 4.4. A key starts with the record type, a value
// with its version, both int16.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"
#include "transactions/transaction.h"

namespace moldau::transactions {

struct TransactionRecord {
  Bytes key;
  std::optional<Bytes> value;  // null for a tombstone: the transactional id has expired
};

// `feature_level` is the finalized transaction.version; at 1 and above, values include the KIP-890 fields.
// `previous_producer_id` is the producer id before this transition.
[[nodiscard]] TransactionRecord transaction_record(const std::string& transactional_id, const Transaction& transaction,
                                                   ProducerId previous_producer_id, int16_t feature_level);
[[nodiscard]] TransactionRecord transaction_tombstone(const std::string& transactional_id);

struct ParsedTransaction {
  std::string transactional_id;
  std::optional<Transaction> transaction;  // null for a tombstone: the transactional id has expired
};
// Returns null for an unknown record type. For a malformed record, returns an error message to log.
[[nodiscard]] result<std::optional<ParsedTransaction>, std::string> parse_transaction_record(
    ByteView key, std::optional<ByteView> value);

}  // namespace moldau::transactions
