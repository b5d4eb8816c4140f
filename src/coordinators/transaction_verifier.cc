#include "coordinators/transaction_verifier.h"

#include "protocol/topic_name.h"

namespace moldau::coordinators {

using protocol::ErrorCode;
using runtime::task;

task<result<uint64_t, ErrorCode>> verify_transaction(TransactionVerifier& verifier, replicas::Partition& partition,
                                                     TransactionPartition txn_partition, int32_t first_sequence) {
  const auto self = partition.shared_from_this();
  const auto producer_lock = co_await partition.lock_producer(txn_partition.producer_id);
  const bool implicit_add_partition = txn_partition.client_support == TransactionSupport::implicit_add_partition;
  // Reject unknown producers during a memory alarm, because even a failed verification leaves state in memory until it
  // expires.
  const AlarmLevel reject_level =
      partition.topic() == protocol::offsets_topic ? AlarmLevel::no_growth : AlarmLevel::no_new_ids;
  if (partition.log().environment().memory_alarm() >= reject_level &&
      partition.log().producers().find(txn_partition.producer_id) == nullptr)
    co_return fail(ErrorCode::coordinator_load_in_progress);
  txn_partition.topic = partition.topic();
  txn_partition.partition = partition.index();
  while (true) {
    const uint64_t guard = partition.log().start_verification(txn_partition.producer_id, first_sequence,
                                                              txn_partition.producer_epoch, implicit_add_partition);
    if (guard == 0) co_return guard;
    const ErrorCode error = co_await verifier.verify(txn_partition);
    if (error != ErrorCode::none) co_return fail(error);
    if (partition.log().is_verified(txn_partition.producer_id, guard)) co_return guard;
    // The marker of the producer's previous transaction was written concurrently and invalidated the guard. Verify
    // again.
  }
}

ErrorCode error_for_client(ErrorCode coordinator_error, TransactionSupport client_support) {
  if (coordinator_error == ErrorCode::producer_fenced) return ErrorCode::invalid_producer_epoch;
  if (coordinator_error == ErrorCode::transaction_abortable && client_support == TransactionSupport::basic)
    return ErrorCode::invalid_txn_state;
  return coordinator_error;
}

bool must_verify(const replicas::ReplicaShard& shard, TransactionSupport client_support) {
  const bool is_required =
      shard.producer_state_config.verify_transactions || client_support == TransactionSupport::implicit_add_partition;
  return is_required && shard.image->find_topic(protocol::transaction_state_topic) != nullptr;
}

}  // namespace moldau::coordinators
