// CleanedTransactions: determines which transactional batches a cleaning pass may drop. Feed it the batches in log
// order.
//
// Aborted data is dropped immediately. A marker becomes removable once a pass sees no data from the marker's
// transaction. The caller still retains the marker until its delete horizon, so that a consumer that has read the data
// also sees the commit or abort. An aborted transaction that is partly retained needs an entry in the cleaned segment's
// transaction index, and those entries are collected here. One instance serves a whole pass, because a transaction may
// span segments. Does no I/O. Kafka's equivalent is CleanedTransactionMetadata.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "protocol/control_record.h"
#include "protocol/record_batch.h"
#include "storage/segment/transaction_index.h"

namespace moldau::storage {

class CleanedTransactions {
 public:
  // Adds the aborted transactions that overlap the upcoming batches. Duplicates are allowed.
  void add_aborted(std::span<const AbortedTransaction> aborted);

  // Returns true if the batch belongs to an aborted transaction.
  [[nodiscard]] bool on_data_batch(const protocol::RecordBatchHeader& batch);
  // Returns true if the marker is removable, i.e. this pass has seen no data from the marker's transaction. `type` is
  // null for a control batch that an earlier pass emptied.
  [[nodiscard]] bool on_control_batch(const protocol::RecordBatchHeader& batch,
                                      std::optional<protocol::ControlRecordType> type);

  // The cleaned segment's transaction index entries for the markers seen since the last call.
  [[nodiscard]] std::vector<AbortedTransaction> drain_retained_aborted() {
    return std::exchange(retained_aborted_, {});
  }

 private:
  struct OngoingAbort {
    AbortedTransaction transaction;
    bool has_data = false;  // whether this pass has seen a data batch of the transaction
  };

  void consume_aborted_up_to(Offset offset);

  std::multimap<Offset, AbortedTransaction> upcoming_aborted_;  // by first offset
  std::map<ProducerId, OngoingAbort> ongoing_aborted_;
  std::set<ProducerId> ongoing_committed_;  // producers with data since their last marker
  std::vector<AbortedTransaction> retained_aborted_;
};

}  // namespace moldau::storage
