#include "storage/compaction/cleaned_transactions.h"

namespace moldau::storage {

using protocol::ControlRecordType;
using protocol::RecordBatchHeader;

void CleanedTransactions::add_aborted(std::span<const AbortedTransaction> aborted) {
  for (const AbortedTransaction& transaction : aborted)
    upcoming_aborted_.emplace(transaction.first_offset, transaction);
}

void CleanedTransactions::consume_aborted_up_to(Offset offset) {
  while (!upcoming_aborted_.empty() && upcoming_aborted_.begin()->first <= offset) {
    const AbortedTransaction& transaction = upcoming_aborted_.begin()->second;
    ongoing_aborted_.try_emplace(transaction.producer_id, OngoingAbort{transaction});
    upcoming_aborted_.erase(upcoming_aborted_.begin());
  }
}

bool CleanedTransactions::on_data_batch(const RecordBatchHeader& batch) {
  consume_aborted_up_to(batch.last_offset());
  if (!batch.is_transactional()) return false;
  const auto found = ongoing_aborted_.find(batch.producer_id);
  if (found == ongoing_aborted_.end()) {
    ongoing_committed_.insert(batch.producer_id);
    return false;
  }
  found->second.has_data = true;
  return true;
}

bool CleanedTransactions::on_control_batch(const RecordBatchHeader& batch, std::optional<ControlRecordType> type) {
  consume_aborted_up_to(batch.last_offset());
  if (!type) return true;
  if (*type == ControlRecordType::commit) return ongoing_committed_.erase(batch.producer_id) == 0;
  if (*type != ControlRecordType::abort) return false;
  const auto found = ongoing_aborted_.find(batch.producer_id);
  if (found == ongoing_aborted_.end()) return true;
  const OngoingAbort completed_abort = found->second;
  ongoing_aborted_.erase(found);
  if (!completed_abort.has_data) return true;
  retained_aborted_.push_back(completed_abort.transaction);
  return false;
}

}  // namespace moldau::storage
