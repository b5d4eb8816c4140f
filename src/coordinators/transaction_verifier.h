// TransactionVerifier: asks the coordinator of a transaction whether a partition is part of it (KIP-890).
//
// The leader of a partition must know before the first batch of a transaction. A batch that arrives after the end of
// its transaction would begin another one, which nobody ends, and readers of committed records would wait forever.
#pragma once

#include <string>

#include "replicas/partition.h"
#include "replicas/replica_shard.h"

namespace moldau::coordinators {

// What the sender of a transactional request understands; follows from the version of its request.
enum class TransactionSupport : uint8_t {
  basic,
  abortable,       // also TRANSACTION_ABORTABLE
  adds_partition,  // leaves it to the leader to add the partition to the transaction (transaction.version 2)
};

[[nodiscard]] constexpr TransactionSupport support_of_produce(int16_t version) {
  return version >= 12   ? TransactionSupport::adds_partition
         : version >= 11 ? TransactionSupport::abortable
                         : TransactionSupport::basic;
}
[[nodiscard]] constexpr TransactionSupport support_of_offset_commit(int16_t version) {  // TxnOffsetCommit
  return version >= 5   ? TransactionSupport::adds_partition
         : version >= 4 ? TransactionSupport::abortable
                        : TransactionSupport::basic;
}

// A partition that takes part in a transaction, as its client says.
struct Participation {
  std::string transactional_id;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  std::string topic;
  int32_t partition = 0;
  TransactionSupport client = TransactionSupport::basic;
};

class TransactionVerifier {
 public:
  virtual ~TransactionVerifier() = default;

  // Returns NONE if the coordinator confirms it, or cannot say it because its release is too old. INVALID_TXN_STATE or
  // TRANSACTION_ABORTABLE: the partition is not part of the transaction. INVALID_PRODUCER_EPOCH: the producer is
  // fenced. Errors of coordinators, CONCURRENT_TRANSACTIONS and NETWORK_EXCEPTION: it is not known now.
  [[nodiscard]] virtual runtime::task<protocol::ErrorCode> verify(Participation participation) = 0;
};

// Translates a coordinator's verdict into an error that the client knows from the leader of a partition.
[[nodiscard]] protocol::ErrorCode verdict_for_client(protocol::ErrorCode verdict, TransactionSupport client);

// Verifies the transaction of a batch that is about to be appended to this partition, unless it is open here already.
// Returns the guard for the append. Sets the partition in `participation`. On the partition's home shard. Those who
// call it in order get their answers in order, so that a producer's batches stay in order if they are appended at once.
[[nodiscard]] runtime::task<result<uint64_t, protocol::ErrorCode>> verify_transaction(TransactionVerifier& verifier,
                                                                                      replicas::Partition& partition,
                                                                                      Participation participation,
                                                                                      int32_t first_sequence);

// Whether the batches of a transaction must be verified. Without a topic of transactions there is no coordinator to
// ask, and the log refuses them.
[[nodiscard]] bool must_verify(const replicas::ReplicaShard& shard, TransactionSupport client);

}  // namespace moldau::coordinators
