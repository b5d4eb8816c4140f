// ProducerIds allocates producer ids from blocks that it requests from the controller (transactions/producer_ids.h).
//
// Owned by the Broker. The state lives on shard 0; next() may be called on any shard.
#pragma once

#include "base/ids.h"
#include "base/result.h"
#include "protocol/error_code.h"
#include "quorum/controller_channel.h"
#include "replicas/replicas.h"
#include "runtime/signal.h"
#include "transactions/producer_ids.h"

namespace moldau::broker {

class ProducerIds {
 public:
  ProducerIds(replicas::Replicas& replicas, quorum::ControllerChannel& controller)
      : replicas_(replicas), controller_(controller) {}

  // Returns a producer id that is unique in the cluster. Fails with COORDINATOR_LOAD_IN_PROGRESS if no producer id
  // block is available.
  [[nodiscard]] runtime::task<result<ProducerId, protocol::ErrorCode>> next();
  // Call on shard 0. The backup may hold records of producers that the controller has forgotten, if its disk is older.
  void skip_ids_below(int64_t id) { min_id_ = id; }

 private:
  [[nodiscard]] runtime::task<result<ProducerId, protocol::ErrorCode>> next_local();

  replicas::Replicas& replicas_;
  quorum::ControllerChannel& controller_;
  transactions::ProducerIds ids_;
  int64_t min_id_ = 0;
  int64_t range_start_ = 0;  // ids of an earlier range may be those of a mirror's producers
  runtime::Mutex mutex_;
};

}  // namespace moldau::broker
