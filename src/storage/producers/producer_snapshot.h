// The producer snapshot file `NNN.snapshot` holds a partition's producer state as of log end offset NNN.
//
// Layout: version 1 (16 bits), CRC-32C of the remainder (32 bits), producer count (32 bits), then 46 bytes per
// producer: id, epoch, last sequence, last offset, offset delta, timestamp, coordinator epoch, and first offset of the
// open transaction or -1. Only each producer's last batch is stored. Kafka: ProducerSnapshot.
#pragma once

#include <array>
#include <ranges>
#include <span>
#include <string>

#include "base/bytes.h"
#include "storage/producers/producer_state.h"

namespace moldau::storage {

struct SnapshotProducer {
  ProducerId id;
  ProducerEntry entry;
};

using EncodedProducer = std::array<std::byte, 46>;
// A lazily decoded view of the file. Decoding all producers up front would double a partition's memory use.
using SnapshotProducers =
    std::ranges::transform_view<std::span<const EncodedProducer>, SnapshotProducer (*)(const EncodedProducer&)>;

[[nodiscard]] Bytes encode_snapshot(const ProducerState& state);
// On failure, the error describes the problem with the file.
[[nodiscard]] result<SnapshotProducers, std::string> decode_snapshot(ByteView file);

}  // namespace moldau::storage
