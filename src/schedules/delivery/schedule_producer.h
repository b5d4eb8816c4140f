// The idempotent producer identity (KIP-98) that the leaders of a schedule partition write with. See
// docs/internals/schedules.md.
//
// The producer id and epoch are derived from the partition and its leader epoch, so they survive the loss of all state,
// and a new leader fences the previous leader. Logs on disk depend on this derivation, so it must never change.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/uuid.h"
#include "protocol/delivery_headers.h"

namespace moldau::delivery {

// A producer's position in a log: the epoch and base sequence of its next batch.
struct ProducerPosition {
  int32_t leader_epoch = -1;
  int32_t sequence = 0;
  friend bool operator==(const ProducerPosition&, const ProducerPosition&) = default;

  // Sequence numbers wrap from 2^31 - 1 to 0, so this uses serial number arithmetic.
  [[nodiscard]] bool is_before(const ProducerPosition& other) const {
    if (leader_epoch != other.leader_epoch) return leader_epoch < other.leader_epoch;
    const int32_t distance = (other.sequence - sequence) & INT32_MAX;
    return distance != 0 && distance < INT32_MAX / 2;
  }
};

class ScheduleProducer {
 public:
  // The number of leader epochs that share one producer id. The maximum producer epoch is reserved for fencing the id.
  static constexpr int32_t epochs_per_id = INT16_MAX;

  ScheduleProducer(const Uuid& topic_id, int32_t partition)
      : hash_((static_cast<uint64_t>(topic_id.most_significant ^ topic_id.least_significant) +
               static_cast<uint64_t>(partition)) &
              ((uint64_t{1} << (62 - epoch_overflow_bits)) - 1)) {}

  [[nodiscard]] uint64_t hash() const { return hash_; }
  // The hash() of the producer with this id, if it is a schedule partition's.
  [[nodiscard]] static uint64_t hash_of(ProducerId id) {
    return (static_cast<uint64_t>(id.value()) - first_id) >> epoch_overflow_bits;
  }
  [[nodiscard]] ProducerId id(int32_t leader_epoch) const {
    return ProducerId(first_id + static_cast<int64_t>(hash_ << epoch_overflow_bits) + leader_epoch / epochs_per_id);
  }
  [[nodiscard]] static ProducerEpoch epoch(int32_t leader_epoch) {
    return ProducerEpoch(static_cast<int16_t>(leader_epoch % epochs_per_id));
  }
  // The inverse of id() and epoch(); -1 for another producer.
  [[nodiscard]] int32_t leader_epoch(ProducerId producer_id, ProducerEpoch producer_epoch) const {
    if (producer_id < id(0) || producer_id >= id(INT32_MAX) || producer_epoch.value() < 0 ||
        producer_epoch.value() == epochs_per_id)
      return -1;
    return static_cast<int32_t>(producer_id.value() - id(0).value()) * epochs_per_id + producer_epoch.value();
  }

 private:
  static constexpr int64_t first_id = protocol::first_schedule_producer_id;
  static constexpr int epoch_overflow_bits = 17;  // low bits of the id, which hold leader_epoch / epochs_per_id

  uint64_t hash_;
};

}  // namespace moldau::delivery
