// UnconfirmedBatches tracks the idempotent batches on one connection that are not known to have been appended.
//
// A log accepts any sequence number from an unknown producer (KIP-360). With two batches in flight, the log could
// therefore append the second batch after the first was rejected, for example because this node was not yet the leader.
// Every retry of the first batch would then be out of order, and librdkafka reports such a batch as delivered, so its
// records would be lost silently. Both batches arrive on the same connection, so the connection remembers the first
// batch, and the second is appended only if the log already has state for the producer.
//
// The second batch must also not get OUT_OF_ORDER_SEQUENCE_NUMBER if the producer will retry the first batch:
// librdkafka would bump the producer epoch and resend all unacknowledged batches, duplicating those already in the log.
// The second batch gets the first batch's error instead.
//
// Owned by a ClientConnection, on its shard.
#pragma once

#include <cstdint>
#include <map>

#include "protocol/error_code.h"

namespace moldau::broker {

class UnconfirmedBatches {
 public:
  // A hash of topic, partition, producer id and producer epoch.
  using Key = uint64_t;

  // Records an incoming batch. Returns whether an earlier batch with the same key is unconfirmed.
  [[nodiscard]] bool track(Key key, int32_t base_sequence, int64_t now_us) {
    if (now_us >= next_expiry_us_ || oldest_batches_.size() >= max_keys) expire_entries(now_us);
    OldestBatch& first = oldest_batches_.try_emplace(key, OldestBatch{base_sequence, now_us}).first->second;
    if (base_sequence <= first.sequence) {
      first.sequence = base_sequence;
      first.arrived_us = now_us;
    }
    return base_sequence > first.sequence;
  }
  // The estimated memory use.
  [[nodiscard]] size_t size_bytes() const { return oldest_batches_.size() * 80; }
  // Records the result of a batch and returns the error code for its response.
  [[nodiscard]] protocol::ErrorCode complete(Key key, int32_t base_sequence, protocol::ErrorCode error, int64_t now_us);

 private:
  static constexpr size_t max_keys = 10'000;
  // How long an unconfirmed batch is tracked. This is longer than client request timeouts; after this time, the batch
  // may have been retried on another leader.
  static constexpr int64_t retention_us = 60'000'000;

  // The last batch that got a retriable error.
  struct Rejection {
    int32_t sequence = -1;
    protocol::ErrorCode error = protocol::ErrorCode::none;
    int8_t in_flight = 0;  // number of later batches that may have been sent before the producer saw the error
  };
  struct OldestBatch {
    int32_t sequence;
    int64_t arrived_us;
    Rejection rejection;
  };

  void expire_entries(int64_t now_us) {
    std::erase_if(oldest_batches_,
                  [now_us](const auto& entry) { return now_us - entry.second.arrived_us > retention_us; });
    if (oldest_batches_.size() >= max_keys * 3 / 4) oldest_batches_.clear();
    next_expiry_us_ = now_us + retention_us;
  }

  std::map<Key, OldestBatch> oldest_batches_;
  int64_t next_expiry_us_ = 0;
};

}  // namespace moldau::broker
