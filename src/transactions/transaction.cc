#include "transactions/transaction.h"

#include <limits>

#include "base/assert.h"

namespace moldau::transactions {

namespace {

constexpr ProducerEpoch max_client_epoch{std::numeric_limits<int16_t>::max() - 1};

bool has_completed(const Transaction& current) {
  return current.state == TransactionState::complete_commit || current.state == TransactionState::complete_abort;
}

// Whether this is a retry of a completed request. The client missed the response, so it still uses the previous
// producer id and epoch.
bool is_retry(const Transaction& current, const ProducerIdAndEpoch& producer) {
  // Without per-transaction epoch bumps, the previous epoch belongs to a producer that is now fenced.
  const bool bumped_epoch = current.version >= version_with_epoch_bump;
  if (!has_completed(current) || !bumped_epoch) return false;
  if (producer.id == current.producer.id) return current.producer.epoch == producer.epoch + 1;
  return producer.id == current.previous_producer_id && producer.epoch == max_client_epoch &&
         current.producer.epoch == ProducerEpoch(0);
}

// Bumps the producer epoch. If the epoch is exhausted, the producer switches to `new_producer_id` when the transaction
// completes.
void bump_epoch(Transaction& next, ProducerId new_producer_id) {
  next.last_producer_epoch = next.producer.epoch;
  if (next.is_epoch_exhausted()) {
    MOLDAU_ASSERT(new_producer_id != no_producer_id);
    next.next_producer_id = new_producer_id;
  }
  if (next.producer.epoch <= max_client_epoch) ++next.producer.epoch;
}

// The update time after a transition that the coordinator makes by itself. An outdated state keeps its time, because
// that is all that tells the next coordinator that it predates a power loss.
int64_t own_update_ms(const Transaction& current, int64_t now_ms) {
  return current.may_be_outdated ? current.updated_ms : now_ms;
}

}  // namespace

std::string_view name_of(TransactionState state) {
  switch (state) {
    case TransactionState::empty:
      return "Empty";
    case TransactionState::ongoing:
      return "Ongoing";
    case TransactionState::prepare_commit:
      return "PrepareCommit";
    case TransactionState::prepare_abort:
      return "PrepareAbort";
    case TransactionState::complete_commit:
      return "CompleteCommit";
    case TransactionState::complete_abort:
      return "CompleteAbort";
  }
  MOLDAU_UNREACHABLE("unknown transaction state");
}

bool Transaction::is_epoch_exhausted() const { return producer.epoch >= max_client_epoch; }

Transition init_producer(const Transaction& current, const InitProducerParams& request, ProducerId new_producer_id,
                         int64_t now_ms) {
  MOLDAU_ASSERT(current.state != TransactionState::ongoing && !current.is_prepared());
  Transaction next{.producer = current.producer,
                   .previous_producer_id = current.producer.id,
                   .timeout_ms = request.timeout_ms,
                   .updated_ms = now_ms};
  const bool is_new = current.producer.epoch == no_producer_epoch;
  if (request.expected && !is_new && *request.expected != current.producer) {
    // KIP-360: allow only a retry whose response was lost. Another producer initializing in between would have cleared
    // last_producer_epoch.
    const ProducerIdAndEpoch& expected = *request.expected;
    const bool is_same_id = expected.id == current.producer.id ||
                            (expected.id == current.previous_producer_id &&
                             (expected.epoch >= max_client_epoch || current.producer.epoch == ProducerEpoch(0)));
    if (!is_same_id || expected.epoch != current.last_producer_epoch ||
        current.last_producer_epoch == no_producer_epoch)
      return fail(ErrorCode::producer_fenced);
    next.previous_producer_id = current.previous_producer_id;
    next.last_producer_epoch = current.last_producer_epoch;
    return next;
  }
  if (request.expected) next.last_producer_epoch = current.producer.epoch;
  if (current.needs_new_producer_id()) {
    MOLDAU_ASSERT(new_producer_id != no_producer_id);
    next.producer = {new_producer_id, ProducerEpoch(0)};
  } else {
    ++next.producer.epoch;
  }
  return next;
}

ErrorCode check_producer(const Transaction& current, const ProducerIdAndEpoch& producer) {
  if (producer.id != current.producer.id) return ErrorCode::invalid_producer_id_mapping;
  // The highest epoch is used only for fencing and is never given to a client.
  const bool is_current = producer.epoch == current.producer.epoch && producer.epoch <= max_client_epoch;
  return is_current ? ErrorCode::none : ErrorCode::producer_fenced;
}

Transition add_partitions(const Transaction& current, const Partitions& added, int8_t version, int64_t now_ms) {
  MOLDAU_ASSERT(!current.is_prepared());
  Transaction next = current;
  if (current.state != TransactionState::ongoing) next.start_ms = now_ms;
  next.state = TransactionState::ongoing;
  next.partitions.insert(added.begin(), added.end());
  next.version = version;
  next.updated_ms = now_ms;
  return next;
}

result<std::optional<Transaction>, ErrorCode> end_transaction(const Transaction& current, const EndTxnParams& request,
                                                              ProducerId new_producer_id, int64_t now_ms) {
  MOLDAU_ASSERT(!current.is_prepared());
  const bool bumps_epoch = request.version >= version_with_epoch_bump;
  const bool is_retried = bumps_epoch && is_retry(current, request.producer);
  const ErrorCode error = is_retried ? ErrorCode::none : check_producer(current, request.producer);
  if (error != ErrorCode::none) return fail(error);

  if (current.state != TransactionState::ongoing) {
    const auto target_state = request.is_commit ? TransactionState::complete_commit : TransactionState::complete_abort;
    // A retried EndTxn succeeds without a transition. Without per-transaction epoch bumps, any EndTxn with the same
    // outcome counts as a retry. With epoch bumps, the exception is an epoch above the client maximum: that epoch
    // results from fencing, so the producer needs a new producer id.
    const bool is_usable = current.producer.epoch <= max_client_epoch;
    if (current.state == target_state && (is_retried ? is_usable : !bumps_epoch)) return std::optional<Transaction>();
    // With implicit partition adds, the client cannot know whether a transaction has started, so it may abort an empty
    // transaction (KIP-890).
    const bool may_abort_empty = bumps_epoch && !request.is_commit && (!is_retried || current.state == target_state);
    if (!may_abort_empty) return fail(ErrorCode::invalid_txn_state);
  }
  Transaction next = current;
  next.state = request.is_commit ? TransactionState::prepare_commit : TransactionState::prepare_abort;
  next.version = request.version;
  next.updated_ms = now_ms;
  if (current.state != TransactionState::ongoing) next.start_ms = now_ms;
  if (bumps_epoch) bump_epoch(next, new_producer_id);
  return next;
}

Transaction abort_and_fence(const Transaction& current, int8_t version, int64_t now_ms) {
  MOLDAU_ASSERT(current.state == TransactionState::ongoing);
  Transaction next = current;
  // Apache Kafka may have given a client the highest epoch, which cannot be bumped. Leaders accept a marker with an
  // unchanged epoch only below transaction version 2, so downgrade the marker's version. The next producer gets a new
  // producer id.
  const bool is_max_epoch = current.producer.epoch > max_client_epoch;
  if (is_max_epoch)
    version = 0;
  else
    ++next.producer.epoch;
  next.last_producer_epoch = no_producer_epoch;
  next.state = TransactionState::prepare_abort;
  next.version = version;
  next.updated_ms = own_update_ms(current, now_ms);
  return next;
}

Transaction complete_transaction(const Transaction& current, int64_t now_ms) {
  MOLDAU_ASSERT(current.is_prepared());
  Transaction next = current;
  next.state = current.state == TransactionState::prepare_commit ? TransactionState::complete_commit
                                                                 : TransactionState::complete_abort;
  next.partitions.clear();
  next.updated_ms = own_update_ms(current, now_ms);
  if (current.next_producer_id == no_producer_id) return next;
  next.previous_producer_id = current.producer.id;
  next.producer = {current.next_producer_id, ProducerEpoch(0)};
  next.next_producer_id = no_producer_id;
  return next;
}

}  // namespace moldau::transactions
