// TransactionVerifier: checks with the transaction coordinator that a partition is part of an ongoing transaction
// (KIP-890).
//
// A partition leader must verify this before appending a transaction's first batch. A batch that arrives after its
// transaction has ended would otherwise start a hanging transaction, which blocks the last stable offset, and thus
// read_committed consumers, forever.
#pragma once

#include <string>

#include "replicas/partition.h"
#include "replicas/replica_shard.h"

namespace moldau::coordinators {

// The transaction features that a client supports, derived from its request version.
enum class TransactionSupport : uint8_t {
  basic,
  abortable,               // understands TRANSACTION_ABORTABLE
  implicit_add_partition,  // relies on the leader to add the partition to the transaction (transaction.version 2)
};

[[nodiscard]] constexpr TransactionSupport produce_transaction_support(int16_t version) {
  return version >= 12   ? TransactionSupport::implicit_add_partition
         : version >= 11 ? TransactionSupport::abortable
                         : TransactionSupport::basic;
}
// Takes the TxnOffsetCommit version.
[[nodiscard]] constexpr TransactionSupport offset_commit_transaction_support(int16_t version) {
  return version >= 5   ? TransactionSupport::implicit_add_partition
         : version >= 4 ? TransactionSupport::abortable
                        : TransactionSupport::basic;
}

// A partition that a client claims is part of its transaction, with the producer's identity.
struct TransactionPartition {
  std::string transactional_id;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  std::string topic;
  int32_t partition = 0;
  TransactionSupport client_support = TransactionSupport::basic;
};

class TransactionVerifier {
 public:
  virtual ~TransactionVerifier() = default;

  // Returns:
  // - NONE if the coordinator confirms the partition or is too old to support verification.
  // - INVALID_TXN_STATE or TRANSACTION_ABORTABLE if the partition is not part of the transaction.
  // - INVALID_PRODUCER_EPOCH if the producer is fenced.
  // - A coordinator error, CONCURRENT_TRANSACTIONS or NETWORK_EXCEPTION if the outcome is not known yet.
  [[nodiscard]] virtual runtime::task<protocol::ErrorCode> verify(TransactionPartition txn_partition) = 0;
};

// Maps a coordinator's error code to a code that the client expects from a partition leader.
[[nodiscard]] protocol::ErrorCode error_for_client(protocol::ErrorCode coordinator_error,
                                                   TransactionSupport client_support);

// Verifies a batch's transaction before the batch is appended, unless the transaction is already open on this
// partition. Returns the verification guard for the append, or an error from TransactionVerifier::verify(). Fills in
// the topic and partition of `txn_partition`. Call on the partition's owning shard. Calls for one producer complete in
// order, so its batches stay ordered if they are appended immediately.
[[nodiscard]] runtime::task<result<uint64_t, protocol::ErrorCode>> verify_transaction(
    TransactionVerifier& verifier, replicas::Partition& partition, TransactionPartition txn_partition,
    int32_t first_sequence);

// Whether transactional batches must be verified. Without __transaction_state there is no coordinator to query, and the
// log rejects the unverified batches.
[[nodiscard]] bool must_verify(const replicas::ReplicaShard& shard, TransactionSupport client_support);

}  // namespace moldau::coordinators
