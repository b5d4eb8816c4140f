// Marks that a leader sets in the attributes of a batch, in topics whose records may have delivery times
// (moldau.delivery.delay.ms). Kafka reserves these bits and ignores them. docs/delivery-times.md
#pragma once

#include <cstdint>

namespace moldau::protocol {

inline constexpr int16_t timed_bit = 0x100;      // some records have headers that say when they may be read
inline constexpr int16_t delayed_bit = 0x200;    // those that do not say it wait for the topic's delay
inline constexpr int16_t delivered_bit = 0x400;  // copies of records that have waited, made by the leader
inline constexpr int16_t delivery_marks = timed_bit | delayed_bit | delivered_bit;

}  // namespace moldau::protocol
