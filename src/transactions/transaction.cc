#include "transactions/transaction.h"

#include <limits>

#include "base/assert.h"
#include "base/mutant.h"

namespace moldau::transactions {

namespace {

constexpr ProducerEpoch last_epoch_of_clients{std::numeric_limits<int16_t>::max() - 1};

bool has_completed(const Transaction& now) {
  return now.state == TransactionState::complete_commit || now.state == TransactionState::complete_abort;
}

// Whether this is a retry of a completed request. The client missed the response, so it still uses the previous
// producer id and epoch.
bool is_repeated(const Transaction& now, const Producer& producer) {
  // Without per-transaction epoch bumps, the previous epoch belongs to a producer that is now fenced.
  const bool raised_epoch = now.version >= version_with_epoch_bump || MOLDAU_MUTANT("epoch-of-old-client-given-away");
  if (!has_completed(now) || !raised_epoch) return false;
  if (producer.id == now.producer.id) return now.producer.epoch == producer.epoch + 1;
  return producer.id == now.previous_id && producer.epoch == last_epoch_of_clients &&
         now.producer.epoch == ProducerEpoch(0);
}

// Bumps the epoch. If it is exhausted, the producer switches to `new_id` when the transaction completes.
void raise_epoch(Transaction& next, ProducerId fresh) {
  next.last_epoch = next.producer.epoch;
  if (next.is_epoch_exhausted()) {
    MOLDAU_ASSERT(fresh != no_producer_id);
    next.next_id = fresh;
  }
  if (next.producer.epoch <= last_epoch_of_clients) ++next.producer.epoch;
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

bool Transaction::is_epoch_exhausted() const { return producer.epoch >= last_epoch_of_clients; }

Step init_producer(const Transaction& now, const ProducerRequest& asked, ProducerId fresh, int64_t now_ms) {
  MOLDAU_ASSERT(now.state != TransactionState::ongoing && !now.is_prepared());
  Transaction next{
      .producer = now.producer, .previous_id = now.producer.id, .timeout_ms = asked.timeout_ms, .updated_ms = now_ms};
  const bool is_new = now.producer.epoch == no_producer_epoch;
  if (asked.expected && !is_new && *asked.expected != now.producer) {
    // KIP-360: allow only a retry whose response was lost. Another producer initializing in between would have cleared
    // last_epoch.
    const Producer& expected = *asked.expected;
    const bool is_same_id =
        expected.id == now.producer.id || (expected.id == now.previous_id && expected.epoch >= last_epoch_of_clients);
    if (!is_same_id || expected.epoch != now.last_epoch || now.last_epoch == no_producer_epoch)
      return fail(ErrorCode::producer_fenced);
    next.previous_id = now.previous_id;
    next.last_epoch = now.last_epoch;
    return next;
  }
  if (asked.expected) next.last_epoch = now.producer.epoch;
  if (now.is_epoch_exhausted()) {
    MOLDAU_ASSERT(fresh != no_producer_id);
    next.producer = {fresh, ProducerEpoch(0)};
  } else if (!MOLDAU_MUTANT("zombie-not-fenced")) {
    ++next.producer.epoch;
  } else if (is_new) {
    next.producer.epoch = ProducerEpoch(0);
  }
  return next;
}

ErrorCode check_producer(const Transaction& now, const Producer& producer) {
  if (producer.id != now.producer.id) return ErrorCode::invalid_producer_id_mapping;
  // The highest epoch is used only for fencing and is never given to a client.
  const bool is_current = producer.epoch == now.producer.epoch && producer.epoch <= last_epoch_of_clients;
  return is_current ? ErrorCode::none : ErrorCode::producer_fenced;
}

Step add_partitions(const Transaction& now, const Partitions& added, int8_t version, int64_t now_ms) {
  MOLDAU_ASSERT(!now.is_prepared());
  Transaction next = now;
  if (now.state != TransactionState::ongoing) next.start_ms = now_ms;
  next.state = TransactionState::ongoing;
  next.partitions.insert(added.begin(), added.end());
  next.version = version;
  next.updated_ms = now_ms;
  return next;
}

result<std::optional<Transaction>, ErrorCode> end(const Transaction& now, const EndRequest& asked, ProducerId fresh,
                                                  int64_t now_ms) {
  MOLDAU_ASSERT(!now.is_prepared());
  const bool raises_epoch = asked.version >= version_with_epoch_bump;
  const bool repeated = raises_epoch && is_repeated(now, asked.producer);
  const ErrorCode error = repeated ? ErrorCode::none : check_producer(now, asked.producer);
  const bool ignores_epoch = MOLDAU_MUTANT("late-end-taken") && error == ErrorCode::producer_fenced;
  if (error != ErrorCode::none && !ignores_epoch) return fail(error);

  if (now.state != TransactionState::ongoing) {
    const auto wanted = asked.commits ? TransactionState::complete_commit : TransactionState::complete_abort;
    // Without per-transaction epochs, this looks like a retry of the previous EndTxn. An epoch above the client maximum
    // results from fencing, and the producer needs a new id.
    const bool is_usable = now.producer.epoch <= last_epoch_of_clients;
    if (now.state == wanted && (repeated ? is_usable : !raises_epoch)) return std::optional<Transaction>();
    // With implicit partition adds, the client cannot know whether a transaction has started, so it may abort an empty
    // transaction (KIP-890).
    const bool may_end_nothing = raises_epoch && !asked.commits && (!repeated || now.state == wanted);
    if (!may_end_nothing) return fail(ErrorCode::invalid_txn_state);
  }
  Transaction next = now;
  next.state = asked.commits ? TransactionState::prepare_commit : TransactionState::prepare_abort;
  next.version = asked.version;
  next.updated_ms = now_ms;
  if (now.state != TransactionState::ongoing) next.start_ms = now_ms;
  if (raises_epoch) raise_epoch(next, fresh);
  return next;
}

Transaction abort_and_fence(const Transaction& now, int8_t version, int64_t now_ms) {
  MOLDAU_ASSERT(now.state == TransactionState::ongoing);
  Transaction next = now;
  // Apache Kafka may have given a client the highest epoch, which cannot be bumped. Leaders accept a marker with an
  // unchanged epoch only below transaction version 2, so downgrade it. The next producer gets a new id.
  const bool is_last = now.producer.epoch > last_epoch_of_clients;
  if (is_last)
    version = 0;
  else
    ++next.producer.epoch;
  next.last_epoch = no_producer_epoch;
  next.state = TransactionState::prepare_abort;
  next.version = version;
  next.updated_ms = now_ms;
  return next;
}

Transaction complete(const Transaction& now, int64_t now_ms) {
  MOLDAU_ASSERT(now.is_prepared());
  Transaction next = now;
  next.state = now.state == TransactionState::prepare_commit ? TransactionState::complete_commit
                                                             : TransactionState::complete_abort;
  next.partitions.clear();
  next.updated_ms = now_ms;
  if (now.next_id == no_producer_id) return next;
  next.previous_id = now.producer.id;
  next.producer = {now.next_id, ProducerEpoch(0)};
  next.next_id = no_producer_id;
  return next;
}

}  // namespace moldau::transactions
