// The control batch that ends a transaction in one partition (KIP-98). The transaction coordinator sends
// WriteTxnMarkers to have each partition leader append such a marker.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/ids.h"

namespace moldau::protocol {

struct TransactionMarker {
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  bool is_commit = false;
  int32_t coordinator_epoch = 0;  // leader epoch of the __transaction_state partition; fences old coordinators
  // The coordinator's transaction.version. Not stored in the batch, but marker validation depends on it.
  int8_t transaction_version = 0;
};

[[nodiscard]] Bytes marker_batch(const TransactionMarker& marker, int64_t timestamp_ms);

}  // namespace moldau::protocol
