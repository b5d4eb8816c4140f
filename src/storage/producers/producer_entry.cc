#include "storage/producers/producer_entry.h"

#include "base/assert.h"
#include "base/log.h"

namespace moldau::storage {

using protocol::ErrorCode;

int32_t increment_sequence(int32_t sequence, int32_t count) {
  return static_cast<int32_t>((int64_t{sequence} + count) & INT32_MAX);
}

int32_t decrement_sequence(int32_t sequence, int32_t count) {
  if (sequence >= count) return sequence - count;
  return static_cast<int32_t>(int64_t{INT32_MAX} - (int64_t{count} - sequence) + 1);
}

void ProducerEntry::set_epoch(ProducerEpoch new_epoch) {
  if (epoch == new_epoch) return;
  batch_count = 0;
  epoch = new_epoch;
}

// Whether `later` comes after `earlier` in sequence order. Sequence numbers wrap around, so any sequence up to half the
// range ahead counts as later.
static bool follows(const BatchMetadata& later, const BatchMetadata& earlier) {
  const int32_t distance = decrement_sequence(later.first_sequence(), earlier.last_sequence);
  return distance > 0 && distance <= INT32_MAX / 2;
}

void ProducerEntry::add_batch(const BatchMetadata& batch) {
  // After the leader expires a producer's state, the producer can restart its sequence within the same epoch, and log
  // replay then sees the sequence go backward. Drop the cached batches in that case. Otherwise a new batch could match
  // a cached batch, be acknowledged as a duplicate, and never be written.
  if (has_batches() && !follows(batch, last_batch())) batch_count = 0;
  if (batch_count == max_cached_batches) {
    std::copy(batches.begin() + 1, batches.end(), batches.begin());
    --batch_count;
  }
  batches[batch_count++] = batch;
}

const BatchMetadata* ProducerEntry::find_duplicate(ProducerEpoch batch_epoch, int32_t first_sequence,
                                                   int32_t last_sequence) const {
  if (batch_epoch != epoch) return nullptr;
  for (size_t i = 0; i < batch_count; ++i)
    if (batches[i].last_sequence == last_sequence && batches[i].first_sequence() == first_sequence) return &batches[i];
  return nullptr;
}

log_result<> ProducerAppend::check_epoch(ProducerEpoch epoch, Offset offset, int transaction_version) const {
  // Transaction version 2 bumps the producer epoch with every marker, so a marker without an epoch bump is a delayed
  // marker from an earlier transaction. Accepting it would wrongly end the current transaction (KIP-1228).
  const bool requires_bump = transaction_version >= 2 && updated.transaction_first_offset != no_offset;
  const bool is_stale = requires_bump ? epoch <= updated.epoch : epoch < updated.epoch;
  if (!is_stale) return {};
  // The leader has already accepted this batch. Rejecting it here would stall replication or recovery.
  if (origin == AppendOrigin::replication) {
    log_debug("producer {} wrote with epoch {} at offset {} after epoch {}", producer_id, epoch, offset, updated.epoch);
    return {};
  }
  return fail(Error{ErrorCode::invalid_producer_epoch,
                    fmt::format("invalid producer epoch for producer {} at offset {}: {} is {} the last seen epoch {}",
                                producer_id, offset, epoch, requires_bump ? "not above" : "below", updated.epoch)});
}

log_result<> ProducerAppend::check_sequence(ProducerEpoch epoch, int32_t first_sequence, Offset offset) const {
  const auto out_of_order = [&](std::string_view expected) {
    return fail(Error{ErrorCode::out_of_order_sequence_number,
                      fmt::format("out of order sequence number for producer {} (epoch {}) at offset {}: got {}; {}",
                                  producer_id, epoch, offset, first_sequence, expected)});
  };
  // A fenced producer can also start a verification, so use the verification state only if its epoch matches the
  // batch's epoch.
  if (verification && verification->epoch == epoch) {
    if (verification->supports_epoch_bump && first_sequence != 0 && !current.has_batches())
      return out_of_order("a producer without existing state must start at 0");
    // A batch with a lower sequence is awaiting verification or a retry. Accepting the current batch first would
    // reorder the producer's records (KIP-890).
    if (first_sequence > verification->lowest_sequence)
      return out_of_order(
          fmt::format("the batch with sequence {} must be appended first", verification->lowest_sequence));
  }
  if (accepts_gap && (epoch != updated.epoch || first_sequence > current.last_sequence())) return {};
  if (epoch != updated.epoch) {
    if (first_sequence != 0 && updated.epoch != no_producer_epoch)
      return out_of_order(fmt::format("an epoch above {} must start at 0", updated.epoch));
    return {};
  }
  const int32_t previous_sequence = updated.has_batches()    ? updated.last_sequence()
                                    : epoch == current.epoch ? current.last_sequence()
                                                             : no_sequence;
  const bool is_in_sequence = int64_t{first_sequence} == int64_t{previous_sequence} + 1 ||
                              (first_sequence == 0 && previous_sequence == INT32_MAX);
  // An unknown producer may start at any sequence, because its state may have expired (KIP-360).
  if (current.epoch != no_producer_epoch && !is_in_sequence)
    return out_of_order(fmt::format("the last sequence in the log is {}", previous_sequence));
  return {};
}

log_result<> ProducerAppend::append_data(ProducerEpoch epoch, int32_t first_sequence, int32_t last_sequence,
                                         int64_t max_timestamp_ms, Offset first_offset, Offset last_offset,
                                         bool is_transactional) {
  MOLDAU_CHECK(check_epoch(epoch, first_offset, -1));
  if (origin == AppendOrigin::client) MOLDAU_CHECK(check_sequence(epoch, first_sequence, first_offset));
  updated.set_epoch(epoch);
  updated.add_batch({last_sequence, static_cast<int32_t>(last_offset - first_offset), last_offset, max_timestamp_ms});
  updated.last_timestamp_ms = max_timestamp_ms;
  const bool has_open_transaction = updated.transaction_first_offset != no_offset;
  if (has_open_transaction && !is_transactional)
    return fail(
        Error{ErrorCode::invalid_txn_state,
              fmt::format("producer {} has an open transaction, but its batch at offset {} is not transactional",
                          producer_id, first_offset)});
  if (!has_open_transaction && is_transactional) {
    updated.transaction_first_offset = first_offset;
    started_transactions.push_back(first_offset);
  }
  return {};
}

log_result<std::optional<CompletedTransaction>> ProducerAppend::append_marker(EndTransactionMarker marker,
                                                                              ProducerEpoch epoch, Offset offset,
                                                                              int64_t timestamp_ms,
                                                                              int transaction_version) {
  MOLDAU_CHECK(check_epoch(epoch, offset, transaction_version));
  // Fence a zombie coordinator, whose late marker could otherwise end the producer's next transaction (KIP-98).
  if (updated.coordinator_epoch > marker.coordinator_epoch && origin != AppendOrigin::replication)
    return fail(Error{ErrorCode::transaction_coordinator_fenced,
                      fmt::format("transaction coordinator fenced: the marker for producer {} at offset {} has "
                                  "coordinator epoch {}, but the current epoch is {}",
                                  producer_id, offset, marker.coordinator_epoch, updated.coordinator_epoch)});
  std::optional<CompletedTransaction> completed;
  if (updated.transaction_first_offset != no_offset)
    completed = CompletedTransaction{producer_id, updated.transaction_first_offset, offset, !marker.is_commit};
  updated.set_epoch(epoch);
  updated.coordinator_epoch = marker.coordinator_epoch;
  updated.transaction_first_offset = no_offset;
  updated.last_timestamp_ms = timestamp_ms;
  return completed;
}

}  // namespace moldau::storage
